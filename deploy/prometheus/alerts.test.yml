# promtool test rules alerts.test.yml: each alert fires on its condition, and not earlier.
rule_files:
  - alerts.yml

evaluation_interval: 1m

tests:
  - name: a cluster in good order
    interval: 1m
    input_series:
      - {series: 'up{job="odradek", instance="a"}', values: 1x30}
      - {series: 'odradek_ready{instance="a"}', values: 1x30}
      - {series: 'odradek_controller_active{cluster="main", instance="a"}', values: 1x30}
      - {series: 'odradek_controller_active{cluster="main", instance="b"}', values: 0x30}
      - {series: 'odradek_partitions_offline{cluster="main", instance="a"}', values: 0x30}
      - {series: 'odradek_partitions_under_min_isr{instance="a"}', values: 0x30}
      - {series: 'odradek_partitions_under_replicated{instance="a"}', values: 0 3 0x28}
      - {series: 'odradek_replicas_offline{instance="a"}', values: 0x30}
      - {series: 'odradek_disk_full{instance="a", dir="d"}', values: 0x30}
      - {series: 'odradek_disk_free_bytes{instance="a", dir="d"}', values: 50x30}
      - {series: 'odradek_disk_size_bytes{instance="a", dir="d"}', values: 100x30}
      - {series: 'odradek_storage_problems{instance="a", kind="cleaner_failed"}', values: 0 1 0x28}
      - {series: 'odradek_segments_repaired_total{instance="a"}', values: 0x30}
      - {series: 'odradek_tier_upload_lag_seconds{instance="a"}', values: 30x30}
      - {series: 'odradek_object_store_requests_total{instance="a", operation="get"}', values: 0+100x30}
      - {series: 'odradek_object_store_errors_total{instance="a", operation="get"}', values: 0+1x30}
      - {series: 'odradek_storage_problems{instance="a", kind="backup_failed"}', values: 0x20 1 0x9}
      - {series: 'odradek_quorum_lag_seconds{node="2"}', values: 1x30}
      - {series: 'odradek_request_errors_total{instance="a", api="Metadata", error="UNKNOWN_TOPIC_OR_PARTITION"}', values: 0+600x30}
      - {series: 'odradek_request_duration_seconds_bucket{instance="a", api="Produce", le="0.5"}', values: 0+100x30}
      - {series: 'odradek_request_duration_seconds_bucket{instance="a", api="Produce", le="+Inf"}', values: 0+100x30}
      - {series: 'odradek_authentication_failures_total{instance="a", listener="SASL"}', values: 0+6x30}
      - {series: 'odradek_certificate_expiry_timestamp_seconds{instance="a", listener="SSL"}', values: 3000000x30}
      - {series: 'odradek_group_lag_seconds{cluster="main", group="g", topic="t"}', values: 2x30}
      - {series: 'odradek_mirror_lag_seconds{cluster="main", mirror="m", topic="t"}', values: 10x30}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 25m, exp_samples: []}

  - name: a node is scraped under another job name
    interval: 1m
    input_series:
      - {series: 'up{job="kafka", instance="a"}', values: 1x5 0x30}
      - {series: 'odradek_ready{job="kafka", instance="a"}', values: 1x5 stale}
      - {series: 'up{job="kafka", instance="not odradek"}', values: 0x35}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - {labels: '{alertname="OdradekNodeDown", instance="a"}', value: 1}

  - name: a consumer misses records once
    interval: 1m
    input_series:
      - {series: 'odradek_consumer_missed_records_total{cluster="main", topic="t"}', values: _x10 500x90}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing", topic="t"})
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="OdradekConsumerMissedRecords"}', value: 1}
      - {expr: 'ALERTS{topic="t"}', eval_time: 90m, exp_samples: []}

  - name: a share group gives up records once
    interval: 1m
    input_series:
      - {series: 'odradek_share_given_up_records_total{cluster="main", group="g", topic="t"}', values: _x10 49x90}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing", topic="t"})
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="OdradekShareGroupGaveUp"}', value: 1}
      - {expr: 'ALERTS{topic="t"}', eval_time: 90m, exp_samples: []}

  - name: an unclean election
    interval: 1m
    input_series:
      - {series: 'odradek_unclean_leader_elections_total{instance="a"}', values: 0x70 1x90}
      - {series: 'odradek_unclean_leader_elections_total{instance="b"}', values: _x70 1x90}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 60m, exp_samples: []}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 75m
        exp_samples:
          - {labels: '{alertname="OdradekUncleanElection"}', value: 2}
      - {expr: ALERTS, eval_time: 150m, exp_samples: []}

  - name: a runaway application
    interval: 1m
    input_series:
      - {series: 'odradek_budget_used_ratio{instance="a", budget="memory"}', values: 0.9x30}
      - {series: 'odradek_budget_used_ratio{instance="b", budget="memory"}', values: 0.9x30}
      - {series: 'odradek_budget_used_ratio{instance="c", budget="memory"}', values: 0.7x30}
      - {series: 'odradek_budget_consumer_items{instance="a", budget="memory", kind="producers", user="u", client_id="c", host="h"}', values: 9x30}
      - {series: 'odradek_disk_free_bytes{instance="a", dir="d"}', values: 12x30}
      - {series: 'odradek_disk_size_bytes{instance="a", dir="d"}', values: 100x30}
      - {series: 'odradek_log_size_bytes{instance="a", topic="growing"}', values: 0+1x30}
      - {series: 'odradek_log_size_bytes{instance="a", topic="steady"}', values: 50x30}
      - {series: 'odradek_log_size_bytes{instance="b", topic="growing"}', values: 0+1x30}
    promql_expr_test:
      - expr: count by (alertname, instance, topic, user) (ALERTS{alertstate="firing", instance!=""})
        eval_time: 25m
        exp_samples:
          - {labels: '{alertname="OdradekClientConsumesBudget", instance="a", user="u"}', value: 1}
          - {labels: '{alertname="OdradekBudgetLow", instance="b"}', value: 1}
          - {labels: '{alertname="OdradekTopicFillsDisk", instance="a", topic="growing"}', value: 1}

  - name: everything is wrong
    interval: 1m
    input_series:
      - {series: 'up{job="odradek", instance="a"}', values: 0x30}
      - {series: 'odradek_ready{instance="a"}', values: 0x30}
      - {series: 'odradek_node_unhealthy{cluster="main", node="2", reason="slow", demoted="true"}', values: 1x30}
      - {series: 'odradek_controller_active{cluster="main", instance="a"}', values: 0x30}
      - {series: 'odradek_partitions_offline{cluster="main", instance="a"}', values: 2x30}
      - {series: 'odradek_partitions_under_min_isr{instance="a"}', values: 3x30}
      - {series: 'odradek_partitions_under_replicated{instance="a"}', values: 4x30}
      - {series: 'odradek_replicas_offline{instance="a"}', values: 5x30}
      - {series: 'odradek_disk_full{instance="a", dir="d"}', values: 1x30}
      - {series: 'odradek_disk_free_bytes{instance="a", dir="d"}', values: 5x30}
      - {series: 'odradek_disk_size_bytes{instance="a", dir="d"}', values: 100x30}
      - {series: 'odradek_storage_problems{instance="a", kind="cleaner_failed"}', values: 1x30}
      - {series: 'odradek_storage_problems{instance="a", kind="cleaner_disabled"}', values: 1x30}
      - {series: 'odradek_storage_problems{instance="a", kind="segment_damaged"}', values: 1x30}
      - {series: 'odradek_offsets_without_intact_copy{instance="a", range="t-0:10-19"}', values: 10x30}
      - {series: 'odradek_segments_repaired_total{instance="a"}', values: 0x10 1x20}
      - {series: 'odradek_invariant_violations_total{instance="a", component="controller"}', values: _x10 1x20}
      - {series: 'odradek_storage_problems{instance="a", kind="tier_damaged"}', values: 1x30}
      - {series: 'odradek_tier_upload_lag_seconds{instance="a"}', values: 0+60x30}
      - {series: 'odradek_object_store_requests_total{instance="a", operation="get"}', values: 0+100x30}
      - {series: 'odradek_object_store_errors_total{instance="a", operation="get"}', values: 0+50x30}
      - {series: 'odradek_storage_problems{instance="a", kind="backup_failed"}', values: 1x30}
      - {series: 'odradek_storage_problems{instance="a", kind="store_mismatch"}', values: 1x30}
      - {series: 'odradek_quorum_lag_seconds{node="2"}', values: 60x30}
      - {series: 'odradek_request_errors_total{instance="a", api="Produce", error="NOT_ENOUGH_REPLICAS"}', values: 0+600x30}
      - {series: 'odradek_request_duration_seconds_bucket{instance="a", api="Produce", le="1"}', values: 0+50x30}
      - {series: 'odradek_request_duration_seconds_bucket{instance="a", api="Produce", le="2.5"}', values: 0+100x30}
      - {series: 'odradek_request_duration_seconds_bucket{instance="a", api="Produce", le="+Inf"}', values: 0+100x30}
      - {series: 'odradek_authentication_failures_total{instance="a", listener="SASL"}', values: 0+600x30}
      - {series: 'odradek_certificate_expiry_timestamp_seconds{instance="a", listener="SSL"}', values: 86400x30}
      - {series: 'odradek_group_lag_seconds{cluster="main", group="g", topic="t"}', values: 1200x30}
      - {series: 'odradek_mirror_lag_seconds{cluster="main", mirror="m", topic="t"}', values: 0+60x30}
    promql_expr_test:
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 25m
        exp_samples:
          - {labels: '{alertname="OdradekAuthenticationFailures", severity="warning"}', value: 1}
          - {labels: '{alertname="OdradekBackgroundWorkDisabled", severity="warning"}', value: 1}
          - {labels: '{alertname="OdradekBackgroundWorkFails", severity="warning"}', value: 1}
          - {labels: '{alertname="OdradekNodeUnhealthy", severity="warning"}', value: 1}
          - {labels: '{alertname="OdradekNoIntactCopy", severity="critical"}', value: 1}
          - {labels: '{alertname="OdradekSegmentDamaged", severity="warning"}', value: 1}
          - {labels: '{alertname="OdradekSegmentRepaired", severity="warning"}', value: 1}
          - {labels: '{alertname="OdradekCertificateExpires", severity="warning"}', value: 1}
          - {labels: '{alertname="OdradekConsumerLag", severity="warning"}', value: 1}
          - {labels: '{alertname="OdradekMirrorLag", severity="warning"}', value: 1}
          - {labels: '{alertname="OdradekDiskFull", severity="critical"}', value: 1}
          - {labels: '{alertname="OdradekDiskSpaceLow", severity="warning"}', value: 1}
          - {labels: '{alertname="OdradekInvariantViolated", severity="critical"}', value: 1}
          - {labels: '{alertname="OdradekNoActiveController", severity="critical"}', value: 1}
          - {labels: '{alertname="OdradekNodeDown", severity="warning"}', value: 1}
          - {labels: '{alertname="OdradekNodeNotReady", severity="warning"}', value: 1}
          - {labels: '{alertname="OdradekPartitionsOffline", severity="critical"}', value: 1}
          - {labels: '{alertname="OdradekPartitionsUnderMinISR", severity="critical"}', value: 1}
          - {labels: '{alertname="OdradekPartitionsUnderReplicated", severity="warning"}', value: 1}
          - {labels: '{alertname="OdradekProduceSlow", severity="warning"}', value: 1}
          - {labels: '{alertname="OdradekQuorumLag", severity="warning"}', value: 1}
          - {labels: '{alertname="OdradekReplicasOffline", severity="warning"}', value: 1}
          - {labels: '{alertname="OdradekTierDamaged", severity="critical"}', value: 1}
          - {labels: '{alertname="OdradekUploadLag", severity="warning"}', value: 1}
          - {labels: '{alertname="OdradekObjectStoreErrors", severity="warning"}', value: 1}
          - {labels: '{alertname="OdradekBackupFails", severity="warning"}', value: 1}
          - {labels: '{alertname="OdradekObjectStoreMismatch", severity="warning"}', value: 1}
          - {labels: '{alertname="OdradekRequestErrors", severity="warning"}', value: 1}
    alert_rule_test:
      - {alertname: OdradekInvariantViolated, eval_time: 9m, exp_alerts: []}
      - alertname: OdradekInvariantViolated
        eval_time: 10m # the series appears with the first violation, so it never increases
        exp_alerts:
          - exp_labels: {severity: critical, instance: a, component: controller}
            exp_annotations:
              summary: a found an internal error in controller
              description: This is a bug in odradek. Search the node's log for "is violated", keep the log for a bug report, and restart the node.
              runbook: docs/alerts.md#odradekinvariantviolated
      - alertname: OdradekConsumerLag
        eval_time: 25m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: main, group: g, topic: t}
            exp_annotations:
              summary: Group g is 20m 0s behind in t
              description: Its members are too slow, or none of them runs. `odradek group --describe` shows them.
              runbook: docs/alerts.md#odradekconsumerlag

  - name: an unhealthy node, across a change of the active controller
    interval: 1m
    input_series:
      - {series: 'odradek_node_unhealthy{cluster="main", instance="a", node="3", reason="disk_stalled", demoted="false"}', values: _ 1 stale}
      - {series: 'odradek_node_unhealthy{cluster="main", instance="b", node="3", reason="disk_stalled", demoted="true"}', values: _ _ 1 stale}
    alert_rule_test:
      - {alertname: OdradekNodeUnhealthy, eval_time: 1m, exp_alerts: []}
      - alertname: OdradekNodeUnhealthy
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: main, node: '3', reason: disk_stalled}
            exp_annotations:
              summary: 'Node 3 runs but makes no progress: disk_stalled'
              description: Run odradek doctor, and repair the node's disk or network.
              runbook: docs/alerts.md#odradeknodeunhealthy
      - {alertname: OdradekNodeUnhealthy, eval_time: 3m, exp_alerts: []}
