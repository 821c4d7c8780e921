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

There is no authentication, and the metrics name topics and consumer groups. Without a host, as in §:9404§, the port is reachable only from the same machine.

## Prometheus and Grafana
- [prometheus.yml](../deploy/prometheus/prometheus.yml) scrapes the nodes of a cluster.
- [alerts.yml](../deploy/prometheus/alerts.yml) has alert rules, and [alerts.test.yml](../deploy/prometheus/alerts.test.yml) their tests.
- [kafka-names.yml](../deploy/prometheus/kafka-names.yml) has recording rules for [dashboards and alerts written for Kafka](#dashboards-and-alerts-written-for-kafka), and [kafka-names.test.yml](../deploy/prometheus/kafka-names.test.yml) their tests.
- [odradek.json](../deploy/grafana/odradek.json) is a dashboard for Grafana: import it, and choose the data source.

§make metrics-test§ tests them on a cluster with a real Prometheus.

## Number of series
A metric with topics or groups as labels has at most §metrics.series.max§ series (1000) on each node. Further series are aggregated under the label §(other)§, as a sum or, for times, a maximum. A topic keeps its series until it is deleted.

With §metrics.partitions.enable=true§, metrics marked *by partition* have the label §partition§ as well, and each partition counts against the limit.

Clients choose the software name and version that they report. A node has series for at most 100 combinations of listener, name and version, and keeps each slot for an hour after its last connection. Further combinations, and names or versions of more than 64 bytes, are counted under §(other)§.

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

A request's time starts when the node has read it. While it waits in the socket, for memory or behind a fetch on the same connection, it is in no phase. §odradek_request_duration_seconds§ covers every API, from the start of the handler until the response is ready.

The §process_disk_§ metrics exist only on Linux.

## Consumer lag
The metrics, §odradek group --describe§, §odradek doctor§ and the console compute lag in the same way. It is the number of records between a group's committed offset and the high watermark:

| situation | lag |
|---|---|
| a partition is assigned to a member and has no committed offset | all its records; a consumer that starts at the end has this lag until it commits |
| the committed offset is below the log start offset | the records that still exist |
| transaction markers and aborted records | don't count |
| records of open transactions | count |

The leader examines up to 128 KiB of batches from the next unread record on, and counts each later offset as one record. A large lag in a transactional or compacted topic can therefore be too high, but never too low. Kafka's tools subtract the offsets, and may show a higher lag.

A node measures at most 200,000 offsets of groups. For 10,000 of them it examines the log, which also yields the lag in seconds.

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
