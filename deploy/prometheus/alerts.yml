# Alert rules for odradek. Critical alerts should page an operator; warnings can wait for working
# hours. The annotation runbook names each alert's procedure in odradek's manual. alerts.test.yml has
# the tests.
groups:
  - name: odradek
    rules:
      - alert: OdradekPartitionsOffline
        expr: sum by (cluster) (odradek_partitions_offline) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: '{{ $value }} partitions have no leader'
          description: Clients cannot read or write these partitions. Start the nodes that host their replicas, which `odradek topic --describe` lists.
          runbook: docs/alerts.md#odradekpartitionsoffline

      - alert: OdradekNoActiveController
        expr: sum by (cluster) (odradek_controller_active) != 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: '{{ $value }} active controllers, expected exactly one'
          description: Without an active controller, topics cannot change and no leaders are elected. A majority of the voters must be running and able to reach each other.
          runbook: docs/alerts.md#odradeknoactivecontroller

      - alert: OdradekPartitionsUnderMinISR
        expr: odradek_partitions_under_min_isr > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: '{{ $value }} partitions led by {{ $labels.instance }} reject producers with acks=all'
          description: Fewer replicas are in sync than min.insync.replicas. Check for nodes that are down, slow or out of disk space.
          runbook: docs/alerts.md#odradekpartitionsunderminisr

      - alert: OdradekUncleanElection
        # A controller that has just started may elect before its first scrape, which increase() does not see.
        expr: |
          (odradek_unclean_leader_elections_total > 0 unless last_over_time(odradek_unclean_leader_elections_total[1h] offset 1h))
            or increase(odradek_unclean_leader_elections_total[1h]) > 0
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.instance }} elected leaders that may lack acknowledged records'
          description: Search its log for "unclean leader election", which names the partitions. Keep the disks of their other replicas.
          runbook: docs/alerts.md#odradekuncleanelection

      - alert: OdradekDiskFull
        expr: odradek_disk_full == 1
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.instance }} rejects records: no disk space in {{ $labels.dir }}'
          description: Reads still work. Shorten the retention of large topics, delete topics, or add disk space.
          runbook: docs/alerts.md#odradekdiskfull

      - alert: OdradekInvariantViolated
        expr: odradek_invariant_violations_total > 0
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.instance }} found an internal error in {{ $labels.component }}'
          description: This is a bug in odradek. Search the node's log for "is violated", keep the log for a bug report, and restart the node.
          runbook: docs/alerts.md#odradekinvariantviolated

      - alert: OdradekNodeDown
        # After a migration, the nodes may be scraped under Kafka's job name.
        expr: up{job="odradek"} == 0 or (up == 0 and on (job, instance) last_over_time(odradek_ready[1d]))
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} does not respond'
          description: The node is down, or its metrics can't be reached.
          runbook: docs/alerts.md#odradeknodedown

      - alert: OdradekNodeUnhealthy
        expr: max by (cluster, node, reason) (odradek_node_unhealthy) == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: 'Node {{ $labels.node }} runs but makes no progress: {{ $labels.reason }}'
          description: Run odradek doctor, and repair the node's disk or network.
          runbook: docs/alerts.md#odradeknodeunhealthy

      - alert: OdradekNodeNotReady
        expr: odradek_ready == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} is running but cannot lead partitions'
          description: Check its /readyz endpoint and its log for the reason.
          runbook: docs/alerts.md#odradeknodenotready

      - alert: OdradekPartitionsUnderReplicated
        expr: odradek_partitions_under_replicated > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: '{{ $value }} partitions led by {{ $labels.instance }} have replicas out of sync'
          description: The next failure may make them unavailable.
          runbook: docs/alerts.md#odradekpartitionsunderreplicated

      - alert: OdradekReplicasOffline
        expr: odradek_replicas_offline > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ $value }} replicas on {{ $labels.instance }} are offline'
          description: A data directory has failed or is full. The node's log names it.
          runbook: docs/alerts.md#odradekreplicasoffline

      - alert: OdradekDiskSpaceLow
        expr: odradek_disk_free_bytes / odradek_disk_size_bytes < 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: '{{ $value | humanizePercentage }} of the disk under {{ $labels.dir }} on {{ $labels.instance }} is free'
          description: Produce requests are rejected when the disk is full.
          runbook: docs/alerts.md#odradekdiskspacelow

      - alert: OdradekTopicFillsDisk
        expr: |
          topk by (instance) (3, sum by (instance, topic) (delta(odradek_log_size_bytes[15m])) > 0)
            and on (instance) odradek_disk_free_bytes / odradek_disk_size_bytes < 0.15
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.topic }} grew by {{ $value | humanize1024 }}B in 15 minutes on {{ $labels.instance }}, whose disk is nearly full'
          description: Shorten its retention, or set a quota for its producers.
          runbook: docs/alerts.md#odradektopicfillsdisk

      - alert: OdradekClientConsumesBudget
        expr: odradek_budget_consumer_items
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: 'User {{ $labels.user }}, client ID {{ $labels.client_id }}, host {{ $labels.host }} fills the {{ $labels.budget }} budget of {{ $labels.instance }} with {{ $labels.kind }}'
          description: Its new state is throttled when the budget is used up. `odradek doctor` names the remedy.
          runbook: docs/alerts.md#odradekclientconsumesbudget

      - alert: OdradekBudgetLow
        expr: odradek_budget_used_ratio >= 0.8 unless on (instance, budget) odradek_budget_consumer_items
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its {{ $labels.budget }} budget'
          description: The node knows of no single client that has caused this. `odradek doctor` names the kind of state and the remedy.
          runbook: docs/alerts.md#odradekbudgetlow

      - alert: OdradekNoIntactCopy
        expr: odradek_offsets_without_intact_copy > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: 'Offsets {{ $labels.range }} are damaged on {{ $labels.instance }}, and no replica has an intact copy'
          description: Consumers and compaction can't get past them. Restore the segment from a backup, or list the range in log.repair.discard.
          runbook: docs/alerts.md#odradeknointactcopy

      - alert: OdradekSegmentDamaged
        expr: odradek_storage_problems{kind="segment_damaged"} > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: '{{ $value }} damaged ranges on {{ $labels.instance }} are not repaired'
          description: '`odradek doctor` names the offsets and what prevents the repair.'
          runbook: docs/alerts.md#odradeksegmentdamaged

      - alert: OdradekSegmentRepaired
        expr: increase(odradek_segments_repaired_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} has repaired damaged segments'
          description: Its disk or memory has corrupted data, and may do so again. The node's log names the files.
          runbook: docs/alerts.md#odradeksegmentrepaired

      - alert: OdradekBackgroundWorkFails
        expr: odradek_storage_problems{kind=~".*_failed", kind!="backup_failed"} > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} reports {{ $labels.kind }} for {{ $value }} replicas or topics'
          description: Logs or the object store may grow without bound. `odradek doctor` names the partitions and the causes.
          runbook: docs/alerts.md#odradekbackgroundworkfails

      - alert: OdradekBackgroundWorkDisabled
        expr: odradek_storage_problems{kind=~".*_disabled"} > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} reports {{ $labels.kind }}'
          description: '`odradek doctor` names the setting that disables it.'
          runbook: docs/alerts.md#odradekbackgroundworkdisabled

      - alert: OdradekRecordsSetAside
        expr: odradek_storage_problems{kind="records_set_aside"} > 0
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.instance }} truncated records that may have been acknowledged'
          description: A copy is kept for log.truncated.retention.ms. `odradek doctor` names the offsets and the directory.
          runbook: docs/alerts.md#odradekrecordssetaside

      - alert: OdradekTierDamaged
        expr: odradek_storage_problems{kind="tier_damaged"} > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.instance }} misses tiered records in the object store'
          description: A restore would lack them. `odradek doctor` names the offsets, and whether the replica keeps them.
          runbook: docs/alerts.md#odradektierdamaged

      - alert: OdradekUploadLag
        expr: odradek_tier_upload_lag_seconds > 900
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: 'Records on {{ $labels.instance }} have been due for upload for {{ $value | humanizeDuration }}'
          description: They can't be deleted from its disks, and a restore would lack them. `odradek doctor` shows the errors, if there are any.
          runbook: docs/alerts.md#odradekuploadlag

      - alert: OdradekObjectStoreErrors
        expr: rate(odradek_object_store_errors_total[5m]) / rate(odradek_object_store_requests_total[5m]) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: '{{ $value | humanizePercentage }} of the {{ $labels.operation }} requests from {{ $labels.instance }} to the object store fail'
          description: Uploads, or consumers of tiered records, are delayed. Check the store and the node's credentials for it.
          runbook: docs/alerts.md#odradekobjectstoreerrors

      - alert: OdradekBackupFails
        expr: odradek_storage_problems{kind="backup_failed"} > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: 'The backups that {{ $labels.instance }} makes fail or are incomplete'
          description: A restore would use older topics, permissions or group offsets. `odradek doctor` names the cause.
          runbook: docs/alerts.md#odradekbackupfails

      - alert: OdradekObjectStoreMismatch
        expr: odradek_storage_problems{kind="store_mismatch"} > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not use the cluster's object store"
          description: It can't upload or read tiered records. Set the same remote.log.storage.url on all brokers.
          runbook: docs/alerts.md#odradekobjectstoremismatch

      - alert: OdradekQuorumLag
        expr: odradek_quorum_lag_seconds > 30
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'Node {{ $labels.node }} has been behind the metadata log for {{ $value | humanizeDuration }}'
          description: It can't take part in elections, and may not know of new topics.
          runbook: docs/alerts.md#odradekquorumlag

      - alert: OdradekRequestErrors
        expr: sum by (instance, api, error) (rate(odradek_request_errors_total{error=~"UNKNOWN_SERVER_ERROR|KAFKA_STORAGE_ERROR|REQUEST_TIMED_OUT|NOT_ENOUGH_REPLICAS.*"}[5m])) > 0.1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} responds to {{ $labels.api }} with {{ $labels.error }}'
          description: '{{ $value | humanize }} times a second. These errors are the cluster''s fault, not the client''s.'
          runbook: docs/alerts.md#odradekrequesterrors

      - alert: OdradekProduceSlow
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(odradek_request_duration_seconds_bucket{api="Produce"}[5m]))) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'The 99th percentile of produce latency on {{ $labels.instance }} is {{ $value | humanizeDuration }}'
          description: Check its disks, and the followers of the partitions that it leads.
          runbook: docs/alerts.md#odradekproduceslow

      - alert: OdradekAuthenticationFailures
        expr: sum by (instance, listener) (rate(odradek_authentication_failures_total[5m])) > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ $value | humanize }} clients a second fail to authenticate on {{ $labels.listener }} of {{ $labels.instance }}'
          description: A password or a certificate is wrong, or a client is guessing passwords. The node's log lists the client addresses.
          runbook: docs/alerts.md#odradekauthenticationfailures

      - alert: OdradekCertificateExpires
        expr: odradek_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        labels: {severity: warning}
        annotations:
          summary: 'The certificate of {{ $labels.listener }} on {{ $labels.instance }} expires in {{ $value | humanizeDuration }}'
          description: Replace the file. Nodes reload it without a restart.
          runbook: docs/alerts.md#odradekcertificateexpires

      - alert: OdradekConsumerLag
        expr: max by (cluster, group, topic) (odradek_group_lag_seconds) > 600
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'Group {{ $labels.group }} is {{ $value | humanizeDuration }} behind in {{ $labels.topic }}'
          description: Its members are too slow, or none of them runs. `odradek group --describe` shows them.
          runbook: docs/alerts.md#odradekconsumerlag

      - alert: OdradekConsumerMissedRecords
        # A series starts with its first loss, which increase() does not see.
        expr: |
          sum by (cluster, topic) (
            (odradek_consumer_missed_records_total unless last_over_time(odradek_consumer_missed_records_total[1h] offset 1h))
            or increase(odradek_consumer_missed_records_total[1h])
          ) > 0
        labels: {severity: warning}
        annotations:
          summary: 'Records of {{ $labels.topic }} were deleted before a consumer read them'
          description: The logs name the client and the group. `odradek changes` shows who has shortened the retention or deleted records.
          runbook: docs/alerts.md#odradekconsumermissedrecords

      - alert: OdradekShareGroupGaveUp
        expr: |
          sum by (cluster, group, topic) (
            (odradek_share_given_up_records_total unless last_over_time(odradek_share_given_up_records_total[1h] offset 1h))
            or increase(odradek_share_given_up_records_total[1h])
          ) > 0
        labels: {severity: warning}
        annotations:
          summary: 'The share group {{ $labels.group }} gave up records of {{ $labels.topic }}'
          description: They reached the delivery limit without being accepted. `odradek doctor` names the offsets.
          runbook: docs/alerts.md#odradeksharegroupgaveup

      - alert: OdradekMirrorLag
        expr: max by (cluster, mirror) (odradek_mirror_lag_seconds) > 300
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: 'Mirror {{ $labels.mirror }} is {{ $value | humanizeDuration }} behind its source'
          description: A failover would lose the records of that time. `odradek doctor` shows the topics and the cause.
          runbook: docs/alerts.md#odradekmirrorlag
