package main

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

// kafkaNamesIntroduction precedes the table of the names that kafka-names.yml records.
const kafkaNamesIntroduction = `
## Dashboards and alerts written for Kafka
Dashboards and alerts for Kafka use the names that the JMX exporter gives to Kafka's metrics. Nodes export other names, so **after a migration those alerts never fire**, and nothing reports an error. The recording rules in [kafka-names.yml](../deploy/prometheus/kafka-names.yml) make Prometheus store odradek's metrics under Kafka's names as well.

1. Add §kafka-names.yml§ to §rule_files§ in Prometheus's configuration. With the Prometheus operator, put its §groups§ under the §spec§ of a PrometheusRule.
2. Scrape the nodes with the job name and the target labels that your Kafka brokers had. The rules keep all of them. Strimzi's dashboards select by §namespace§, §strimzi_io_cluster§, §strimzi_io_name§ and §kubernetes_pod_name§, and Confluent's by §job§ and §env§. While both clusters run, give them different values of the label that names the cluster, or an alert will count two active controllers. For the same reason, scrape each node only once: where a panel selects §job="kafka-controller"§ and your nodes have both roles, change the panel.
3. If a dashboard shows partitions or log offsets, set §metrics.partitions.enable=true§ on the nodes, and raise §metrics.series.max§ to the number of replicas on a node.
4. Reload Prometheus and wait for a minute. The query §sum(kafka_controller_kafkacontroller_activecontrollercount)§ must return 1 for each cluster.
5. Check each of your alerts against the [list of names](#recorded-names). An alert on any other broker metric stays silent: replace it with one from [alerts.yml](../deploy/prometheus/alerts.yml).

Two configurations of the JMX exporter are common, and they give some of Kafka's metrics different names. §kafka-names.yml§ has a group of rules for each, and you can delete the group that you don't use. The rules read only odradek's series, so they don't affect a Kafka cluster in the same Prometheus.

| group | configuration | example |
|---|---|---|
| §odradek-kafka-names§ | all; the other groups need it | §kafka_server_replicamanager_leadercount§ |
| §odradek-kafka-names-total§ | Strimzi's, and the JMX exporter's examples | §kafka_server_brokertopicmetrics_bytesin_total§ |
| §odradek-kafka-names-persec§ | Confluent's | §kafka_server_brokertopicmetrics_bytesinpersec§ |

To tell whether the rules serve a dashboard, look at its query for incoming bytes. If that has one of the last two names in the table, most of its broker panels work. Any other spelling, such as one with capital letters or a suffix like §_count§ or §_oneminuterate§, comes from another configuration of the exporter, and most panels stay empty. Rename the metrics in such a dashboard.

### Differences from Kafka's values
- Names that end in §persec§ are counters, as in Confluent's configuration. An alert that compares one with 0, without §rate§, keeps firing until the node restarts. Remove that spelling from such an alert, or delete the §persec§ group if no dashboard uses it.
- §kafka_cluster_partition_underreplicated§, §_underminisr§ and §_atminisr§ have one series for each node, without §topic§ and §partition§. Their sums are the same as Kafka's.
- Request times exist for Produce, the fetches, Metadata and OffsetCommit. Their quantiles are interpolated from the histogram buckets of the last five minutes, and end at 30 seconds. A request type without traffic in that time has no series.
- Request counts have no §version§ label, and error counts have no series for §NONE§.
- §totalfetchrequests§ counts reads of a partition. It is lower than Kafka's if partitions are idle, and about twice as high for a consumer that waits for new records. The produce and fetch request counts have no series without §topic§.
- §failedproducerequests§ includes batches that are too large, which Kafka counts as §bytesrejected§.
- The quorum's commit latency has a series only while the metadata has changed recently.
- §brokerstate§ is 3 (running) while the node is ready, and otherwise 127 (unknown).
- Raft offsets and rates count entries of the quorum's log. One entry can hold several metadata records.
- Connections have no label for a network processor, and don't include those of the controller listener.

### Metrics without an equivalent
The rules record nothing for these, because any value would be invented. Their panels stay empty, and their alerts never fire.

| Kafka's metrics | reason | use instead |
|---|---|---|
| §jvm_*§, §java_lang_*§: heap, garbage collection, threads | there is no JVM | §process_resident_memory_bytes§, §go_memstats_heap_inuse_bytes§, §go_gc_duration_seconds§, §go_goroutines§ |
| idle percent of request handlers and network processors, §acceptorblockedpercent§ | there are no thread pools | §go_sched_latencies_seconds§, and the rate of §process_cpu_seconds_total§ divided by §go_sched_gomaxprocs_threads§ |
| purgatory sizes | waiting requests are not kept in a purgatory | §odradek_requests_in_flight{state="handling"}§ |
| ZooKeeper sessions and latency | there is no ZooKeeper | §odradek_quorum_lag_seconds§, §odradek_quorum_commit_duration_seconds§ |
| Raft's §current_vote§ and channel metrics | not measured | §odradek_quorum_leader_id§, §odradek_quorum_behind_versions§ |
| message conversions | old record formats are not supported | §odradek_connections_rejected_total§ |
| the replica fetcher's §minfetchrate§ and lag by partition, §insyncreplicascount§ | not measured | §odradek_follower_lag_records§, §odradek_replicas_out_of_sync§ |
| log flush times, the log cleaner, leader election rates | not measured | the §local§ phase, §odradek_storage_problems§ |
| quotas by user or client ID | the labels would be unbounded | §odradek_request_throttle_seconds_total§ |
| tiered storage, and Confluent's own metrics such as stray partitions | the designs differ | [Tiered storage](#tiered-storage), §odradek_storage_problems§ |

§process_cpu_seconds_total§, §process_open_fds§ and the other §process_§ metrics have the same names as in the JMX exporter, and need no rule.

### kafka_exporter and kafka_consumergroup_lag
kafka_exporter is a Kafka client, so it works with odradek as it is: point it at the new cluster. It exports §kafka_consumergroup_lag§, and so does every node. If Prometheus scrapes both, a query such as §sum by (consumergroup) (kafka_consumergroup_lag)§ returns **about twice the lag**. Keep one source:

- If you use kafka_exporter only for that metric, stop it. The nodes' series has a §partition§ label only with §metrics.partitions.enable=true§, and [excludes transaction markers](#consumer-lag), so it can be lower.
- If you need its other metrics, such as §kafka_topic_partition_current_offset§, drop the nodes' series in their scrape job. §odradek_group_lag_records§ has the same values.

      metric_relabel_configs:
        - {source_labels: [__name__], regex: kafka_consumergroup_lag, action: drop}

### Recorded names
| Kafka's name | computed from |
|---|---|
`

// kafkaNamesTable lists the Kafka names that the recording rules define, with their source metrics.
// Names with the same expression, which are the spellings of one metric, share a row.
func kafkaNamesTable(t *testing.T) string {
	content, err := os.ReadFile("../../deploy/prometheus/kafka-names.yml")
	if err != nil {
		t.Fatal(err)
	}
	var file struct {
		Groups []struct {
			Rules []struct{ Record, Expr string }
		}
	}
	if err := yaml.Unmarshal(content, &file); err != nil {
		t.Fatal(err)
	}
	var expressions []string
	names, sources := map[string][]string{}, map[string][]string{} // by expression and by record
	for _, group := range file.Groups {
		for _, rule := range group.Rules {
			var used []string
			for _, name := range ruleSource.FindAllString(rule.Expr, -1) {
				if derived, ok := sources[name]; ok {
					used = append(used, derived...)
				} else {
					used = append(used, name)
				}
			}
			slices.Sort(used)
			sources[rule.Record] = slices.Compact(used)
			if !strings.HasPrefix(rule.Record, "kafka_") {
				continue
			}
			if names[rule.Expr] == nil {
				expressions = append(expressions, rule.Expr)
			}
			names[rule.Expr] = append(names[rule.Expr], rule.Record)
		}
	}
	var table strings.Builder
	for _, expression := range expressions {
		row := names[expression]
		fmt.Fprintf(&table, "| `%s` | `%s` |\n", strings.Join(row, "`, `"), strings.Join(sources[row[0]], "`, `"))
	}
	return table.String()
}

// ruleSource matches the series that a recording rule reads.
var ruleSource = regexp.MustCompile(`\b(?:odradek|process)[_:][\w:]+`)
