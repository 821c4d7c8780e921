# Recording rules that give odradek's metrics the names that Kafka's have behind the JMX exporter, so
# that dashboards and alerts written for Kafka keep working. docs/metrics.md lists the differences,
# and kafka-names.test.yml has the tests.
#
# Every rule reads only odradek's series, never a kafka_ name, so one Prometheus can scrape Kafka and
# odradek during a migration. Every rule keeps the labels of the scrape target.
groups:
  # The names that are the same in all configurations of the JMX exporter.
  - name: odradek-kafka-names
    rules:
      # Replicas.
      - record: kafka_server_replicamanager_partitioncount
        expr: odradek_replicas
      - record: kafka_server_replicamanager_leadercount
        expr: odradek_partitions_led
      - record: kafka_server_replicamanager_offlinereplicacount
        expr: odradek_replicas_offline
      - record: kafka_server_replicamanager_underreplicatedpartitions
        expr: odradek_partitions_under_replicated
      - record: kafka_server_replicamanager_underminisrpartitioncount
        expr: odradek_partitions_under_min_isr
      - record: kafka_server_replicamanager_atminisrpartitioncount
        expr: odradek_partitions_at_min_isr
      - record: kafka_server_replicafetchermanager_maxlag
        expr: odradek_replica_lag_max_records
        labels: {clientid: Replica, clientId: Replica}
      - record: kafka_cluster_partition_replicascount
        expr: odradek_replicas_assigned
      # Kafka has a 0 or 1 for each partition. These have their sum for each node.
      - record: kafka_cluster_partition_underreplicated
        expr: odradek_partitions_under_replicated
      - record: kafka_cluster_partition_underminisr
        expr: odradek_partitions_under_min_isr
      - record: kafka_cluster_partition_atminisr
        expr: odradek_partitions_at_min_isr

      # The node and its logs. Kafka's states 3 and 127 are "running" and "unknown". Only brokers
      # report replication traffic, so the second operand excludes controller-only nodes.
      - record: kafka_server_kafkaserver_brokerstate
        expr: (127 - 124 * odradek_ready) and odradek_replication_sent_bytes_total
      - record: kafka_server_kafkaserver_linux_disk_read_bytes
        expr: process_disk_read_bytes_total and odradek_ready
      - record: kafka_server_kafkaserver_linux_disk_write_bytes
        expr: process_disk_written_bytes_total and odradek_ready
      - record: kafka_log_logmanager_offlinelogdirectorycount
        expr: odradek_disks_failed
      - record: kafka_log_log_size
        expr: odradek_log_size_bytes
      - record: kafka_log_log_logstartoffset
        expr: odradek_log_start_offset
      - record: kafka_log_log_logendoffset
        expr: odradek_log_end_offset

      # The controller.
      - record: kafka_controller_kafkacontroller_activecontrollercount
        expr: odradek_controller_active
      - record: kafka_controller_kafkacontroller_offlinepartitionscount
        expr: odradek_partitions_offline
      - record: kafka_controller_kafkacontroller_preferredreplicaimbalancecount
        expr: odradek_partitions_without_preferred_leader
      - record: kafka_controller_kafkacontroller_globaltopiccount
        expr: odradek_cluster_topics
      - record: kafka_controller_kafkacontroller_globalpartitioncount
        expr: odradek_cluster_partitions
      - record: kafka_controller_kafkacontroller_activebrokercount
        expr: sum without (state) (odradek_nodes{state="alive"})
      - record: kafka_controller_kafkacontroller_fencedbrokercount
        expr: sum without (state) (odradek_nodes{state="fenced"})

      # Groups. As in Kafka 4, these count only the groups of the classic protocol.
      - record: kafka_coordinator_group_groupmetadatamanager_numgroups
        expr: sum without (type, state) (odradek_groups{type="classic"})
      - record: kafka_coordinator_group_groupmetadatamanager_numgroupsstable
        expr: sum without (type, state) (odradek_groups{type="classic", state="Stable"})
      - record: kafka_coordinator_group_groupmetadatamanager_numgroupspreparingrebalance
        expr: sum without (type, state) (odradek_groups{type="classic", state="PreparingRebalance"})
      - record: kafka_coordinator_group_groupmetadatamanager_numgroupscompletingrebalance
        expr: sum without (type, state) (odradek_groups{type="classic", state="CompletingRebalance"})
      - record: kafka_coordinator_group_groupmetadatamanager_numgroupsempty
        expr: sum without (type, state) (odradek_groups{type="classic", state="Empty"})
      - record: kafka_coordinator_group_groupmetadatamanager_numgroupsdead
        expr: sum without (type, state) (odradek_groups{type="classic", state="Dead"})

      # Queues and fetch sessions.
      - record: kafka_network_requestchannel_requestqueuesize
        expr: sum without (listener, state) (odradek_requests_in_flight{state="queued"})
      - record: kafka_network_requestchannel_responsequeuesize
        expr: sum without (listener, state) (odradek_requests_in_flight{state="responding"})
      - record: kafka_server_fetchsessioncache_numincrementalfetchsessions
        expr: odradek_fetch_sessions
      - record: kafka_server_fetchsessioncache_numincrementalfetchpartitionscached
        expr: sum without (kind) (odradek_client_state_items{kind="fetch_session_partitions"})

      # Request times. Kafka reports each fetch twice: as Fetch, and as FetchConsumer or FetchFollower.
      - record: odradek:request_phase_seconds_bucket:rate5m
        expr: |
          sum without (api) (
            label_replace(rate(odradek_request_phase_seconds_bucket{api="Fetch"}[5m]), "request", "${1}Consumer", "api", "(Fetch)")
            or label_replace(rate(odradek_request_phase_seconds_bucket[5m]), "request", "$1", "api", "(.*)")
            or label_replace(rate(odradek_request_phase_seconds_bucket{api="FetchFollower"}[5m]), "request", "Fetch", "api", ".*")
          )
      # An API without requests in the last five minutes has no quantile; ">= 0" drops the NaN.
      - record: odradek:request_phase_milliseconds:quantile
        expr: 1000 * histogram_quantile(0.50, odradek:request_phase_seconds_bucket:rate5m) >= 0
        labels: {quantile: "0.50"}
      - record: odradek:request_phase_milliseconds:quantile
        expr: 1000 * histogram_quantile(0.75, odradek:request_phase_seconds_bucket:rate5m) >= 0
        labels: {quantile: "0.75"}
      - record: odradek:request_phase_milliseconds:quantile
        expr: 1000 * histogram_quantile(0.95, odradek:request_phase_seconds_bucket:rate5m) >= 0
        labels: {quantile: "0.95"}
      - record: odradek:request_phase_milliseconds:quantile
        expr: 1000 * histogram_quantile(0.98, odradek:request_phase_seconds_bucket:rate5m) >= 0
        labels: {quantile: "0.98"}
      - record: odradek:request_phase_milliseconds:quantile
        expr: 1000 * histogram_quantile(0.99, odradek:request_phase_seconds_bucket:rate5m) >= 0
        labels: {quantile: "0.99"}
      - record: odradek:request_phase_milliseconds:quantile
        expr: 1000 * histogram_quantile(0.999, odradek:request_phase_seconds_bucket:rate5m) >= 0
        labels: {quantile: "0.999"}
      - record: kafka_network_requestmetrics_requestqueuetimems
        expr: sum without (phase) (odradek:request_phase_milliseconds:quantile{phase="queue"})
      - record: kafka_network_requestmetrics_localtimems
        expr: sum without (phase) (odradek:request_phase_milliseconds:quantile{phase="local"})
      - record: kafka_network_requestmetrics_remotetimems
        expr: sum without (phase) (odradek:request_phase_milliseconds:quantile{phase="remote"})
      - record: kafka_network_requestmetrics_responsequeuetimems
        expr: sum without (phase) (odradek:request_phase_milliseconds:quantile{phase="response_queue"})
      - record: kafka_network_requestmetrics_responsesendtimems
        expr: sum without (phase) (odradek:request_phase_milliseconds:quantile{phase="response_send"})
      - record: kafka_network_requestmetrics_throttletimems
        expr: sum without (phase) (odradek:request_phase_milliseconds:quantile{phase="throttle"})
      - record: kafka_network_requestmetrics_totaltimems
        expr: sum without (phase) (odradek:request_phase_milliseconds:quantile{phase="total"})

      # Request and error counts by Kafka's names, for the two groups below.
      - record: odradek:requests:total
        expr: |
          label_replace(label_replace(label_replace(
            sum without (api) (
              label_replace(odradek_request_duration_seconds_count{api="Fetch"}, "request", "${1}Consumer", "api", "(Fetch)")
              or label_replace(odradek_request_duration_seconds_count, "request", "$1", "api", "(.*)")
              or label_replace(odradek_request_duration_seconds_count{api="FetchFollower"}, "request", "Fetch", "api", ".*")
            ),
            "request", "${1}Id$2", "request", "(.*)ID(s?)"),
            "request", "Sasl$1", "request", "SASL(.*)"),
            "request", "${1}Acls", "request", "(.*)ACLs")
      - record: odradek:request_errors:total
        expr: |
          label_replace(label_replace(label_replace(label_replace(
            sum without (api) (
              label_replace(odradek_request_errors_total, "request", "$1", "api", "(.*?)(?:Follower)?")
            ),
            "request", "${1}Id$2", "request", "(.*)ID(s?)"),
            "request", "Sasl$1", "request", "SASL(.*)"),
            "request", "${1}Acls", "request", "(.*)ACLs"),
            "error", "NOT_LEADER_OR_FOLLOWER", "error", "NOT_LEADER_FOR_PARTITION")
      - record: kafka_network_requestmetrics_totaltimems_count
        expr: odradek:requests:total

  # The names of Strimzi and of the examples of the JMX exporter, in which counters end in _total.
  # As in Kafka, the series of bytes and messages without a topic is the total of all topics.
  - name: odradek-kafka-names-total
    rules:
      - record: kafka_server_replicamanager_isrshrinks_total
        expr: odradek_isr_shrinks_total
      - record: kafka_server_replicamanager_isrexpands_total
        expr: odradek_isr_expansions_total
      - record: kafka_controller_controllerstats_uncleanleaderelections_total
        expr: odradek_unclean_leader_elections_total
      - record: kafka_server_brokertopicmetrics_bytesin_total
        expr: odradek_topic_received_bytes_total or odradek_received_bytes_total
      - record: kafka_server_brokertopicmetrics_messagesin_total
        expr: odradek_topic_received_records_total or odradek_received_records_total
      - record: kafka_server_brokertopicmetrics_bytesout_total
        expr: odradek_topic_sent_bytes_total or odradek_sent_bytes_total
      - record: kafka_server_brokertopicmetrics_replicationbytesin_total
        expr: odradek_replication_received_bytes_total
      - record: kafka_server_brokertopicmetrics_replicationbytesout_total
        expr: odradek_replication_sent_bytes_total
      - record: kafka_server_brokertopicmetrics_totalproducerequests_total
        expr: odradek_topic_appends_total
      - record: kafka_server_brokertopicmetrics_failedproducerequests_total
        expr: odradek_topic_failed_appends_total
      - record: kafka_server_brokertopicmetrics_totalfetchrequests_total
        expr: odradek_topic_reads_total
      - record: kafka_server_brokertopicmetrics_failedfetchrequests_total
        expr: odradek_topic_failed_reads_total
      - record: kafka_network_requestmetrics_requests_total
        expr: odradek:requests:total
      - record: kafka_network_requestmetrics_errors_total
        expr: odradek:request_errors:total
      - record: kafka_server_fetchsessioncache_incrementalfetchsessionevictions_total
        expr: odradek_fetch_session_evictions_total
      - record: kafka_server_socket_server_metrics_connection_count
        expr: odradek_connections
      - record: kafka_server_socket_server_metrics_connection_creation_rate
        expr: rate(odradek_connections_accepted_total[1m])
      - record: kafka_server_socket_server_metrics_connection_close_rate
        expr: clamp_min(rate(odradek_connections_accepted_total[1m]) - delta(odradek_connections[1m]) / 60, 0)
      - record: kafka_server_socket_server_metrics_connection_creation_total
        expr: odradek_connections_accepted_total
      - record: kafka_server_socket_server_metrics_failed_authentication_total
        expr: odradek_authentication_failures_total
      - record: kafka_server_socket_server_metrics_connections_software
        expr: |
          sum without (software_name, software_version) (
            label_replace(label_replace(odradek_client_software_connections,
              "clientSoftwareName", "$1", "software_name", "(.*)"),
              "clientSoftwareVersion", "$1", "software_version", "(.*)")
          )
      - record: kafka_server_raftmetrics_current_leader
        expr: odradek_quorum_leader_id
      - record: kafka_server_raftmetrics_current_epoch
        expr: odradek_quorum_term
      - record: kafka_server_raftmetrics_high_watermark
        expr: odradek_quorum_committed_index
      - record: kafka_server_raftmetrics_log_end_offset
        expr: odradek_quorum_last_index
      - record: kafka_server_raftmetrics_append_records_rate
        expr: clamp_min(delta(odradek_quorum_last_index[1m]), 0) / 60 * odradek_controller_active
      - record: kafka_server_raftmetrics_fetch_records_rate
        expr: clamp_min(delta(odradek_quorum_last_index[1m]), 0) / 60 * (1 - odradek_controller_active)
      - record: kafka_server_raftmetrics_commit_latency_avg
        expr: 1000 * rate(odradek_quorum_commit_duration_seconds_sum[5m]) / rate(odradek_quorum_commit_duration_seconds_count[5m]) >= 0
      - record: kafka_server_raftmetrics_current_state
        expr: sum without (role) (label_replace(odradek_quorum_role, "current_state", "$1", "role", "(.*)"))

  # The names of Confluent's configuration. A name that ends in persec is a counter, not a rate.
  - name: odradek-kafka-names-persec
    rules:
      - record: kafka_server_replicamanager_isrshrinkspersec
        expr: odradek_isr_shrinks_total
      - record: kafka_server_replicamanager_isrexpandspersec
        expr: odradek_isr_expansions_total
      - record: kafka_controller_controllerstats_uncleanleaderelectionspersec
        expr: odradek_unclean_leader_elections_total
      - record: kafka_server_brokertopicmetrics_bytesinpersec
        expr: odradek_topic_received_bytes_total or odradek_received_bytes_total
      - record: kafka_server_brokertopicmetrics_messagesinpersec
        expr: odradek_topic_received_records_total or odradek_received_records_total
      - record: kafka_server_brokertopicmetrics_bytesoutpersec
        expr: odradek_topic_sent_bytes_total or odradek_sent_bytes_total
      - record: kafka_server_brokertopicmetrics_replicationbytesinpersec
        expr: odradek_replication_received_bytes_total
      - record: kafka_server_brokertopicmetrics_replicationbytesoutpersec
        expr: odradek_replication_sent_bytes_total
      - record: kafka_server_brokertopicmetrics_totalproducerequestspersec
        expr: odradek_topic_appends_total
      - record: kafka_server_brokertopicmetrics_failedproducerequestspersec
        expr: odradek_topic_failed_appends_total
      - record: kafka_server_brokertopicmetrics_totalfetchrequestspersec
        expr: odradek_topic_reads_total
      - record: kafka_server_brokertopicmetrics_failedfetchrequestspersec
        expr: odradek_topic_failed_reads_total
      - record: kafka_network_requestmetrics_requestspersec
        expr: odradek:requests:total
      - record: kafka_network_requestmetrics_errorspersec
        expr: odradek:request_errors:total
      - record: kafka_server_fetchsessioncache_incrementalfetchsessionevictionspersec
        expr: odradek_fetch_session_evictions_total
      - record: kafka_server_socketservermetrics_connection_count
        expr: odradek_connections
      - record: kafka_server_socketservermetrics_connection_creation_rate
        expr: rate(odradek_connections_accepted_total[1m])
      - record: kafka_server_socketservermetrics_connection_close_rate
        expr: clamp_min(rate(odradek_connections_accepted_total[1m]) - delta(odradek_connections[1m]) / 60, 0)
      - record: kafka_server_socketservermetrics_connection_creation_total
        expr: odradek_connections_accepted_total
      - record: kafka_server_socketservermetrics_failed_authentication_total
        expr: odradek_authentication_failures_total
      - record: kafka_server_socketservermetrics_connections
        expr: |
          sum without (software_name, software_version) (
            label_replace(label_replace(odradek_client_software_connections,
              "client_software_name", "$1", "software_name", "(.*)"),
              "client_software_version", "$1", "software_version", "(.*)")
          )
      - record: kafka_server_raft_metrics_current_leader
        expr: odradek_quorum_leader_id
      - record: kafka_server_raft_metrics_current_epoch
        expr: odradek_quorum_term
      - record: kafka_server_raft_metrics_high_watermark
        expr: odradek_quorum_committed_index
      - record: kafka_server_raft_metrics_log_end_offset
        expr: odradek_quorum_last_index
      - record: kafka_server_raft_metrics_append_records_rate
        expr: clamp_min(delta(odradek_quorum_last_index[1m]), 0) / 60 * odradek_controller_active
      - record: kafka_server_raft_metrics_fetch_records_rate
        expr: clamp_min(delta(odradek_quorum_last_index[1m]), 0) / 60 * (1 - odradek_controller_active)
      - record: kafka_server_raft_metrics_commit_latency_avg
        expr: 1000 * rate(odradek_quorum_commit_duration_seconds_sum[5m]) / rate(odradek_quorum_commit_duration_seconds_count[5m]) >= 0
