package metrics

import (
	"encoding/json"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

// named matches the metric names in a file.
var named = regexp.MustCompile(`\b(?:odradek|kafka_consumergroup)_[a-z_]+`)

// The dashboard and the rules must refer only to existing metrics.
func TestDeployedFilesUseExistingMetrics(t *testing.T) {
	known := map[string]bool{}
	for _, m := range All() {
		known[m.Name] = true
		if m.Kind == Distribution {
			known[m.Name+"_bucket"], known[m.Name+"_count"], known[m.Name+"_sum"] = true, true, true
		}
	}
	for _, name := range []string{"prometheus/alerts.yml", "prometheus/alerts.test.yml", "prometheus/kafka-names.yml", "prometheus/kafka-names.test.yml", "grafana/odradek.json"} {
		content, err := os.ReadFile("../../deploy/" + name)
		if err != nil {
			t.Fatal(err)
		}
		if strings.HasSuffix(name, ".json") && !json.Valid(content) {
			t.Errorf("%s is not valid JSON", name)
		}
		found := named.FindAllString(string(content), -1)
		if len(found) < 10 {
			t.Errorf("%s names only %d metrics", name, len(found))
		}
		for _, metric := range found {
			if !known[metric] {
				t.Errorf("%s: there is no metric %s", name, metric)
			}
		}
	}
}

// A recording rule that read a kafka_ name would duplicate the series of a Kafka cluster in the same
// Prometheus. One that misspelled a label or an earlier rule would silently record nothing.
func TestRecordingRulesReadOnlyOurSeries(t *testing.T) {
	content, err := os.ReadFile("../../deploy/prometheus/kafka-names.yml")
	if err != nil {
		t.Fatal(err)
	}
	var file struct {
		Groups []struct {
			Rules []struct{ Record, Expr string }
		}
	}
	if err := yaml.Unmarshal(content, &file); err != nil || len(file.Groups) == 0 {
		t.Fatalf("got %d groups and error %v, want recording rules", len(file.Groups), err)
	}
	var (
		derived  = regexp.MustCompile(`\b(?:kafka_|odradek:)[\w:]+`)
		selector = regexp.MustCompile(`(odradek_\w+)\{([^}]*)\}`)
		matcher  = regexp.MustCompile(`(\w+)[=!]~?"`)
		recorded = map[string]bool{}
	)
	for _, group := range file.Groups {
		for _, rule := range group.Rules {
			if !strings.Contains(rule.Expr, "odradek") {
				t.Errorf("%s reads no series of odradek: %s", rule.Record, rule.Expr)
			}
			for _, name := range derived.FindAllString(rule.Expr, -1) {
				if strings.HasPrefix(name, "kafka_") || !recorded[name] {
					t.Errorf("%s reads %s, want a metric of odradek or an earlier odradek: rule", rule.Record, name)
				}
			}
			for _, found := range selector.FindAllStringSubmatch(rule.Expr, -1) {
				for _, label := range matcher.FindAllStringSubmatch(found[2], -1) {
					if !slices.ContainsFunc(All(), func(m *Metric) bool { return isSeriesOf(found[1], m) && slices.Contains(m.Labels, label[1]) }) {
						t.Errorf("%s: %s has no label %s", rule.Record, found[1], label[1])
					}
				}
			}
			recorded[rule.Record] = true
		}
	}
}

func isSeriesOf(name string, m *Metric) bool {
	return name == m.Name || m.Kind == Distribution && strings.HasPrefix(name, m.Name+"_")
}
