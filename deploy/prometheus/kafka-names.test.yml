# promtool test rules kafka-names.test.yml: the rules that compute a value or change labels, and the
# names that the usual alerts need.
rule_files:
  - kafka-names.yml

evaluation_interval: 1m
group_eval_order: [odradek-kafka-names, odradek-kafka-names-total, odradek-kafka-names-persec]

tests:
  - name: the usual alerts see a failure, with the labels of the target
    interval: 1m
    input_series:
      - {series: 'odradek_partitions_offline{env="a"}', values: 0 2}
      - {series: 'odradek_partitions_under_replicated{env="a"}', values: 0 3}
      - {series: 'odradek_partitions_under_min_isr{env="a"}', values: 0 4}
      - {series: 'odradek_controller_active{env="a"}', values: 1 0}
      - {series: 'odradek_unclean_leader_elections_total{env="a"}', values: 0 5}
    promql_expr_test:
      - expr: '{__name__=~"kafka_.*"}'
        eval_time: 1m
        exp_samples:
          - {labels: 'kafka_controller_kafkacontroller_offlinepartitionscount{env="a"}', value: 2}
          - {labels: 'kafka_server_replicamanager_underreplicatedpartitions{env="a"}', value: 3}
          - {labels: 'kafka_cluster_partition_underreplicated{env="a"}', value: 3}
          - {labels: 'kafka_server_replicamanager_underminisrpartitioncount{env="a"}', value: 4}
          - {labels: 'kafka_cluster_partition_underminisr{env="a"}', value: 4}
          - {labels: 'kafka_controller_kafkacontroller_activecontrollercount{env="a"}', value: 0}
          - {labels: 'kafka_controller_controllerstats_uncleanleaderelections_total{env="a"}', value: 5}
          - {labels: 'kafka_controller_controllerstats_uncleanleaderelectionspersec{env="a"}', value: 5}

  - name: only brokers have a state, and other processes get no Kafka names
    interval: 1m
    input_series:
      - {series: 'odradek_ready{instance="running"}', values: 1 1}
      - {series: 'odradek_ready{instance="fenced"}', values: 0 0}
      - {series: 'odradek_ready{instance="controller"}', values: 1 1}
      - {series: 'odradek_replication_sent_bytes_total{instance="running"}', values: 0 0}
      - {series: 'odradek_replication_sent_bytes_total{instance="fenced"}', values: 0 0}
      - {series: 'process_disk_read_bytes_total{instance="running"}', values: 7 7}
      - {series: 'process_disk_read_bytes_total{instance="stranger"}', values: 8 8}
    promql_expr_test:
      - expr: '{__name__=~"kafka_server_kafkaserver_.*"}'
        eval_time: 1m
        exp_samples:
          - {labels: 'kafka_server_kafkaserver_brokerstate{instance="running"}', value: 3}
          - {labels: 'kafka_server_kafkaserver_brokerstate{instance="fenced"}', value: 127}
          - {labels: 'kafka_server_kafkaserver_linux_disk_read_bytes{instance="running"}', value: 7}

  - name: requests and errors have Kafka's names
    interval: 1m
    input_series:
      - {series: 'odradek_request_duration_seconds_count{api="Fetch"}', values: 1 1}
      - {series: 'odradek_request_duration_seconds_count{api="FetchFollower"}', values: 2 2}
      - {series: 'odradek_request_duration_seconds_count{api="InitProducerID"}', values: 4 4}
      - {series: 'odradek_request_duration_seconds_count{api="SASLHandshake"}', values: 5 5}
      - {series: 'odradek_request_duration_seconds_count{api="CreateACLs"}', values: 6 6}
      - {series: 'odradek_request_errors_total{api="Fetch", error="NOT_LEADER_FOR_PARTITION"}', values: 1 1}
      - {series: 'odradek_request_errors_total{api="FetchFollower", error="NOT_LEADER_FOR_PARTITION"}', values: 2 2}
    promql_expr_test:
      - expr: kafka_network_requestmetrics_requests_total
        eval_time: 1m
        exp_samples:
          - {labels: 'kafka_network_requestmetrics_requests_total{request="FetchConsumer"}', value: 1}
          - {labels: 'kafka_network_requestmetrics_requests_total{request="FetchFollower"}', value: 2}
          - {labels: 'kafka_network_requestmetrics_requests_total{request="Fetch"}', value: 3}
          - {labels: 'kafka_network_requestmetrics_requests_total{request="InitProducerId"}', value: 4}
          - {labels: 'kafka_network_requestmetrics_requests_total{request="SaslHandshake"}', value: 5}
          - {labels: 'kafka_network_requestmetrics_requests_total{request="CreateAcls"}', value: 6}
      - expr: kafka_network_requestmetrics_errorspersec
        eval_time: 1m
        exp_samples:
          - {labels: 'kafka_network_requestmetrics_errorspersec{request="Fetch", error="NOT_LEADER_OR_FOLLOWER"}', value: 3}

  - name: request times are quantiles in milliseconds, and an idle API has none
    interval: 1m
    input_series:
      - {series: 'odradek_request_phase_seconds_bucket{api="Produce", phase="remote", le="0"}', values: 0x5}
      - {series: 'odradek_request_phase_seconds_bucket{api="Produce", phase="remote", le="1"}', values: 0+60x5}
      - {series: 'odradek_request_phase_seconds_bucket{api="Produce", phase="remote", le="+Inf"}', values: 0+60x5}
      - {series: 'odradek_request_phase_seconds_bucket{api="Produce", phase="queue", le="0"}', values: 0+60x5}
      - {series: 'odradek_request_phase_seconds_bucket{api="Produce", phase="queue", le="1"}', values: 0+60x5}
      - {series: 'odradek_request_phase_seconds_bucket{api="Produce", phase="queue", le="+Inf"}', values: 0+60x5}
      - {series: 'odradek_request_phase_seconds_bucket{api="Metadata", phase="remote", le="1"}', values: 9x5}
      - {series: 'odradek_request_phase_seconds_bucket{api="Metadata", phase="remote", le="+Inf"}', values: 9x5}
    promql_expr_test:
      - expr: '{__name__=~"kafka_.*timems", quantile="0.50"}'
        eval_time: 5m
        exp_samples:
          - {labels: 'kafka_network_requestmetrics_remotetimems{request="Produce", quantile="0.50"}', value: 500}
          - {labels: 'kafka_network_requestmetrics_requestqueuetimems{request="Produce", quantile="0.50"}', value: 0}

  - name: traffic has a series for each topic and one for all
    interval: 1m
    input_series:
      - {series: 'odradek_topic_received_bytes_total{topic="t"}', values: 10 10}
      - {series: 'odradek_received_bytes_total', values: 30 30}
    promql_expr_test:
      - expr: kafka_server_brokertopicmetrics_bytesin_total
        eval_time: 1m
        exp_samples:
          - {labels: 'kafka_server_brokertopicmetrics_bytesin_total{topic="t"}', value: 10}
          - {labels: 'kafka_server_brokertopicmetrics_bytesin_total', value: 30}

  - name: groups, clients and connections
    interval: 1m
    input_series:
      - {series: 'odradek_groups{type="classic", state="Stable"}', values: 2 2}
      - {series: 'odradek_groups{type="classic", state="Empty"}', values: 1 1}
      - {series: 'odradek_groups{type="share", state="Stable"}', values: 9 9}
      - {series: 'odradek_client_software_connections{software_name="lib", software_version="1"}', values: 4 4}
      - {series: 'odradek_connections_accepted_total{listener="A"}', values: 100 280}
      - {series: 'odradek_connections{listener="A"}', values: 10 70}
    promql_expr_test:
      - expr: '{__name__=~"kafka_.*(numgroups|numgroupsstable|connections|connections_software|socketservermetrics.*_rate)"}'
        eval_time: 1m
        exp_samples:
          - {labels: 'kafka_coordinator_group_groupmetadatamanager_numgroups', value: 3}
          - {labels: 'kafka_coordinator_group_groupmetadatamanager_numgroupsstable', value: 2}
          - {labels: 'kafka_server_socket_server_metrics_connections_software{clientSoftwareName="lib", clientSoftwareVersion="1"}', value: 4}
          - {labels: 'kafka_server_socketservermetrics_connections{client_software_name="lib", client_software_version="1"}', value: 4}
          - {labels: 'kafka_server_socketservermetrics_connection_creation_rate{listener="A"}', value: 3}
          - {labels: 'kafka_server_socketservermetrics_connection_close_rate{listener="A"}', value: 2}

  - name: the leader of the quorum appends, and a follower fetches
    interval: 1m
    input_series:
      - {series: 'odradek_controller_active{instance="a"}', values: 1 1}
      - {series: 'odradek_controller_active{instance="b"}', values: 0 0}
      - {series: 'odradek_quorum_last_index{instance="a"}', values: 5 125}
      - {series: 'odradek_quorum_last_index{instance="b"}', values: 5 65}
      - {series: 'odradek_quorum_role{instance="a", role="leader"}', values: 1 1}
    promql_expr_test:
      - expr: '{__name__=~"kafka_server_raftmetrics_.*(rate|state)"}'
        eval_time: 1m
        exp_samples:
          - {labels: 'kafka_server_raftmetrics_append_records_rate{instance="a"}', value: 2}
          - {labels: 'kafka_server_raftmetrics_append_records_rate{instance="b"}', value: 0}
          - {labels: 'kafka_server_raftmetrics_fetch_records_rate{instance="a"}', value: 0}
          - {labels: 'kafka_server_raftmetrics_fetch_records_rate{instance="b"}', value: 1}
          - {labels: 'kafka_server_raftmetrics_current_state{instance="a", current_state="leader"}', value: 1}
