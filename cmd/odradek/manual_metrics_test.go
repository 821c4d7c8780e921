package main

import (
	"fmt"
	"strings"
	"testing"

	"odradek/broker/metrics"
)

// metricsIntroduction is the text that precedes the tables of metrics.
const metricsIntroduction = `# Metrics

Each node exports metrics for Prometheus. This page is generated from the metric definitions by §make docs§.

## Enable metrics

    odradek serve --data /var/lib/odradek --metrics 0.0.0.0:9404

The key §metrics.listen§ in the properties file does the same. The node then serves these paths:

| path | response |
|---|---|
| §/metrics§ | the metrics below, and those of the process (§process_§) and the Go runtime (§go_§) |
| §/healthz§ | 200 while the process is running |
| §/readyz§ | 200 while the node can lead partitions, otherwise 503 and a line with the reason; during a start, it reports how many logs are open |
| §/readyz?in-sync=true§ | the same, but also 503 until each of the node's replicas has joined its ISR once since the node started; partitions without a leader don't count. Wait for it before you restart the next node |

With §metrics.listen=https://0.0.0.0:9404§ the port uses TLS, with the certificate of the §ssl.*§ keys ([Security](security.md#certificates)), or a separate one in §listener.name.http.ssl.keystore.location§.

The metrics require no authentication, so any client that reaches their port can read the names of your topics and consumer groups. Unlike a Kafka listener, it is therefore bound to loopback if its address has no host, as in §:9404§.

## Prometheus and Grafana
- [prometheus.yml](../deploy/prometheus/prometheus.yml) scrapes the nodes of a cluster.
- [alerts.yml](../deploy/prometheus/alerts.yml) has alert rules, and [alerts.test.yml](../deploy/prometheus/alerts.test.yml) their tests.
- [kafka-names.yml](../deploy/prometheus/kafka-names.yml) has recording rules for [dashboards and alerts written for Kafka](#dashboards-and-alerts-written-for-kafka), and [kafka-names.test.yml](../deploy/prometheus/kafka-names.test.yml) their tests.
- [odradek.json](../deploy/grafana/odradek.json) is a dashboard for Grafana: import it, and choose the data source.

§make metrics-test§ tests them on a cluster with a real Prometheus.

## Number of series
A node limits how many series it exports, so that a large cluster does not overload Prometheus. A metric that has a label for the topic or the group gets at most §metrics.series.max§ series, by default 1000. All further topics or groups share one series with the label value §(other)§. That series is their sum, or their maximum if the metric is a time. A topic that has its own series keeps it until the topic is deleted.

With §metrics.partitions.enable=true§, metrics marked *by partition* have the label §partition§ as well, and each partition counts against the limit.

A node also counts connections by the name and version of the client's software. Clients can report any text there, so the node exports at most 100 combinations of listener, name and version. A combination is removed an hour after its last connection. Further combinations, and names or versions of more than 64 bytes, are counted under §(other)§.

## Find out why requests are slow
§odradek_request_phase_seconds§ splits a request's time into phases. This query shows the 99th percentile of each phase of produce requests:

    histogram_quantile(0.99, sum by (instance, phase, le) (rate(odradek_request_phase_seconds_bucket{api="Produce"}[5m])))

| phase | time spent | if it is high, check |
|---|---|---|
| §queue§ | waiting because the connection has too many requests or bytes in flight; for Metadata, also waiting for the user's other Metadata requests | §odradek_requests_in_flight§ and §odradek_request_memory_used_ratio§ |
| §local§ | in the handler: validation, locks, and reading or writing the log | the disk: §process_disk_read_bytes_total§ grows when consumers miss the page cache. The CPU: §go_sched_latencies_seconds§ is the time for which goroutines wait for one |
| §remote§ | Produce: waiting for the in-sync replicas, or for a flush that §flush.messages§ requires. OffsetCommit: waiting for the replicas of the offsets topic. Fetches: waiting for records, from producers or from the object store | §odradek_follower_lag_records§, which names the slow follower. For a consumer that is caught up, a time close to its §fetch.max.wait.ms§ is normal |
| §response_queue§ | waiting for the responses to the connection's earlier requests | the §remote§ and §response_send§ phases |
| §response_send§ | writing to the socket, which includes reading large batches from the disk | the network, the disk, and clients that read slowly |
| §total§ | the sum of the phases above | |
| §throttle§ | the delay that a quota imposes on the client's next request; as in Kafka, it is not part of §total§ | §odradek_connections_throttled§ and the client's quotas |

The times in this table are measured from the moment at which the node has read a request from its socket. They don't include the time for which the request waits to be read. Such a wait occurs if the node is short of memory for requests, or is still handling a fetch on the same connection.

A second metric, §odradek_request_duration_seconds§, exists for every API. It measures only the time from the start of the handler until the response is ready.

The §process_disk_§ metrics exist only on Linux.

## Consumer lag
The metrics, §odradek group --describe§, §odradek doctor§ and the console compute lag in the same way. It is the number of records between a group's committed offset and the high watermark:

| situation | lag |
|---|---|
| a partition is assigned to a member and has no committed offset | all its records; a consumer that starts at the end has this lag until it commits |
| the committed offset is below the log start offset | the records that still exist |
| transaction markers and aborted records | don't count |
| records of open transactions | count |

In a transactional or compacted topic, not every offset holds a record that a consumer receives. To count the records, the leader reads 128 KiB of batches, starting at the committed offset. Beyond that, it assumes one record per offset. For a consumer that is far behind, the reported lag can therefore be too high, but never too low. Kafka's tools assume one record for every offset, so they may show a higher lag.

To limit the cost, a node reports the lag for at most 200,000 committed offsets, each of which belongs to one group and one partition. Only 10,000 of them also get a lag in seconds, because the node has to read a timestamp from the log for each.

## Logs
§odradek serve --log-format json§ writes one JSON object per line. Each component has its own log level, which can be changed at run time and is reset by a restart:

    odradek config --alter --entity-type broker-loggers --entity-name 1 --add-config replica=DEBUG
    odradek config --describe --entity-type broker-loggers --entity-name 1
`

func metricsPage(t *testing.T) string {
	var page strings.Builder
	page.WriteString(strings.ReplaceAll(metricsIntroduction, "§", "`"))
	part := ""
	for _, m := range metrics.All() {
		if m.Part != part {
			part = m.Part
			fmt.Fprintf(&page, "\n## %s\n| metric | type | labels | meaning |\n|---|---|---|---|\n", part)
		}
		labels := strings.Join(m.Labels, ", ")
		if m.ByPartition {
			labels += "; *by partition*"
		}
		fmt.Fprintf(&page, "| `%s` | %s | %s | %s |\n", m.Name, m.Kind, labels, cell(m.Help))
	}
	page.WriteString(strings.ReplaceAll(kafkaNamesIntroduction, "§", "`"))
	page.WriteString(kafkaNamesTable(t))
	return page.String()
}
