package main

import (
	"fmt"
	"strings"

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
- [odradek.json](../deploy/grafana/odradek.json) is a dashboard for Grafana: import it, and choose the data source.

§make metrics-test§ tests them on a cluster with a real Prometheus.

## Number of series
A metric with topics or groups as labels has at most §metrics.series.max§ series (1000) on each node. Further series are aggregated under the label §(other)§, as a sum or, for times, a maximum. A topic keeps its series until it is deleted.

With §metrics.partitions.enable=true§, metrics marked *by partition* have the label §partition§ as well, and each partition counts against the limit.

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

func metricsPage() string {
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
	return page.String()
}
