//go:build e2e && prometheus

package e2e

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/base/ports"
	"odradek/broker/base/testutil"
	"odradek/broker/metrics"
	"odradek/broker/protocol/admintest"
)

const deployDir = "../deploy/"

// TestPrometheus monitors a secured cluster with a real Prometheus, configured by the files in
// deploy/. Every metric must be scraped, every rule and dashboard query must evaluate, and a node
// failure must raise an alert.
func TestPrometheus(t *testing.T) {
	for _, arguments := range [][]string{
		{"check", "rules", "alerts.yml", "kafka-names.yml"}, {"check", "config", "prometheus.yml"}, {"test", "rules", "alerts.test.yml", "kafka-names.test.yml"},
	} {
		command := exec.Command("promtool", arguments...)
		command.Dir = deployDir + "prometheus"
		if out, err := command.CombinedOutput(); err != nil {
			t.Errorf("promtool %v: %v\n%s", arguments, err, out)
		}
	}
	c := startCluster(t, "--secure", "--set", "metrics.listen=127.0.0.1:0")
	var err error
	if c.security, err = openSecurity(filepath.Join(c.dir, "secure")); err != nil {
		t.Fatal(err)
	}
	targets := c.metricsAddresses(t)
	lint(t, targets[0])
	p := startPrometheus(t, targets)
	c.generateTraffic(t)
	c.kill(t, clusterNodes)
	for _, metric := range metrics.All() {
		if metric == metrics.OffsetsLost {
			continue // it has series only while records are corrupt on all replicas
		}
		if metric == metrics.BudgetConsumer {
			continue // it has series only while a budget is scarce
		}
		if metric == metrics.DeadLettersBlocked {
			continue // it has series only while dead letters fail
		}
		if metric == metrics.ConsumerMissed || metric == metrics.ShareGivenUp {
			continue // they have series only after a loss
		}
		if metric == metrics.NodeUnhealthy {
			continue // it has series only while a node makes no progress
		}
		if metric == metrics.InvariantViolations {
			continue // it has series only after a bug
		}
		if metric == metrics.LogStartOffset || metric == metrics.LogEndOffset {
			continue // they have series only with metrics.partitions.enable
		}
		if metric.Part == metrics.MirrorGaps.Part {
			continue // this cluster mirrors nothing
		}
		if metric.Part == metrics.TieredBytes.Part {
			continue // this cluster has no object store
		}
		name := metric.Name
		if metric.Kind == metrics.Distribution {
			name += "_bucket"
		}
		p.await(t, name, name)
	}
	p.await(t, "the lag", `odradek_group_lag_records{group="g",topic="watched"} == 7 and on() kafka_consumergroup_lag{consumergroup="g",topic="watched"} == 7`)
	p.await(t, "the alert", `ALERTS{alertname="OdradekNodeDown"}`)
	for _, query := range []string{
		`sum by (cluster) (kafka_server_replicamanager_underreplicatedpartitions) > 0`,
		`sum by (cluster) (kafka_controller_kafkacontroller_activecontrollercount) == 1`,
		`kafka_network_requestmetrics_totaltimems_count{request="FetchFollower"} and kafka_network_requestmetrics_requests_total`,
		`kafka_network_requestmetrics_remotetimems{request="FetchFollower",quantile="0.99"} > 0`,
		`kafka_server_socketservermetrics_connections{client_software_name!=""}`,
	} {
		p.await(t, query, query)
	}
	for _, query := range dashboardQueries(t) {
		if _, err := p.query(query); err != nil {
			t.Errorf("query %s failed: %v", query, err)
		}
	}
	var rules struct {
		Groups []struct {
			Rules []struct{ Name, Health, LastError string }
		}
	}
	if err := p.get("rules", nil, &rules); err != nil || len(rules.Groups) == 0 {
		t.Fatalf("got rules %v and error %v, want at least one rule group", rules, err)
	}
	for _, group := range rules.Groups {
		for _, rule := range group.Rules {
			if rule.Health == "err" {
				t.Errorf("evaluating rule %s failed: %s", rule.Name, rule.LastError)
			}
		}
	}
}

var metricsAddress = regexp.MustCompile(`msg="metrics can be read" address=(\S+)`)

func (c *cluster) metricsAddresses(t *testing.T) (all []string) {
	t.Helper()
	for id := 1; id <= clusterNodes; id++ {
		log, err := os.ReadFile(filepath.Join(c.dir, fmt.Sprintf("node-%d.log", id)))
		if err != nil {
			t.Fatal(err)
		}
		found := metricsAddress.FindSubmatch(log)
		if found == nil {
			t.Fatalf("node %d did not log its metrics address:\n%s", id, log)
		}
		all = append(all, string(found[1]))
	}
	return all
}

// lint checks a node's metrics against Prometheus's naming rules.
func lint(t *testing.T, address string) {
	t.Helper()
	resp, err := http.Get("http://" + address + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	command := exec.Command("promtool", "check", "metrics")
	command.Stdin = resp.Body
	if out, err := command.CombinedOutput(); err != nil {
		t.Errorf("promtool check metrics: %v\n%s", err, out)
	}
}

// generateTraffic gives the metrics values: it produces ten records, commits offset 3 for a
// group, and sends a request that fails.
func (c *cluster) generateTraffic(t *testing.T) {
	t.Helper()
	cl, err := kgo.NewClient(append(c.options(), kgo.DefaultProduceTopic("watched"))...)
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	admin := kadm.NewClient(cl)
	if err := admintest.CreateTopic(t.Context(), cl, admintest.Topic("watched", 1, clusterNodes)); err != nil {
		t.Fatal(err)
	}
	for range 10 {
		if err := cl.ProduceSync(t.Context(), kgo.StringRecord("x")).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	offsets := kadm.Offsets{}
	offsets.AddOffset("watched", 0, 3, -1)
	// The group's coordinator may still be loading.
	testutil.RetryWithin(t, eventTimeout, "an offset commit to succeed", func() error {
		return admin.CommitAllOffsets(t.Context(), "g", offsets)
	})
	if _, err := admin.ListTopics(t.Context(), "missing"); err != nil {
		t.Fatal(err)
	}
}

// prometheus is a running Prometheus server.
type prometheus struct{ api string }

// startPrometheus runs Prometheus with the deployed configuration, changed to scrape the given
// targets every second.
func startPrometheus(t *testing.T, targets []string) *prometheus {
	t.Helper()
	dir := t.TempDir()
	for _, name := range []string{"prometheus.yml", "alerts.yml", "kafka-names.yml"} {
		text, err := os.ReadFile(deployDir + "prometheus/" + name)
		if err != nil {
			t.Fatal(err)
		}
		changed := regexp.MustCompile(`targets: \[.*\]`).ReplaceAll(text, []byte("targets: ["+strings.Join(targets, ", ")+"]"))
		changed = regexp.MustCompile(`_interval: 15s`).ReplaceAll(changed, []byte("_interval: 1s"))
		if err := os.WriteFile(filepath.Join(dir, name), changed, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	address := ports.Address(t)
	command := exec.Command("prometheus", "--config.file="+filepath.Join(dir, "prometheus.yml"), "--storage.tsdb.path="+filepath.Join(dir, "data"), "--web.listen-address="+address)
	log, err := os.Create(filepath.Join(dir, "log"))
	if err != nil {
		t.Fatal(err)
	}
	command.Stdout, command.Stderr = log, log
	if err := command.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = command.Process.Signal(os.Interrupt)
		_ = command.Wait()
		log.Close()
		if text, err := os.ReadFile(log.Name()); t.Failed() && err == nil {
			t.Logf("Prometheus's log:\n%s", text)
		}
	})
	return &prometheus{"http://" + address + "/api/v1/"}
}

// get sends a GET request to the Prometheus API and decodes the response into data.
func (p *prometheus) get(path string, parameters url.Values, data any) error {
	resp, err := http.Get(p.api + path + "?" + parameters.Encode())
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	body := struct {
		Status, Error string
		Data          any
	}{Data: data}
	if err := json.NewDecoder(resp.Body).Decode(&body); err != nil {
		return err
	}
	if body.Status != "success" {
		return errors.New(body.Error)
	}
	return nil
}

// query returns the number of series that a query matches.
func (p *prometheus) query(text string) (int, error) {
	var data struct{ Result []any }
	err := p.get("query", url.Values{"query": {text}}, &data)
	return len(data.Result), err
}

// await waits until a query has a result.
func (p *prometheus) await(t *testing.T, what, query string) {
	t.Helper()
	testutil.RetryWithin(t, eventTimeout, what, func() error {
		n, err := p.query(query)
		if err == nil && n == 0 {
			return errors.New("the query has no result")
		}
		return err
	})
}

// dashboardQueries returns the dashboard's queries with their variables substituted.
func dashboardQueries(t *testing.T) (queries []string) {
	t.Helper()
	text, err := os.ReadFile(deployDir + "grafana/odradek.json")
	if err != nil {
		t.Fatal(err)
	}
	var dashboard struct {
		Panels []struct{ Targets []struct{ Expr string } }
	}
	if err := json.Unmarshal(text, &dashboard); err != nil {
		t.Fatal(err)
	}
	for _, panel := range dashboard.Panels {
		for _, target := range panel.Targets {
			queries = append(queries, strings.NewReplacer("$__rate_interval", "1m", "$cluster", ".*", "$instance", ".*").Replace(target.Expr))
		}
	}
	if len(queries) < 20 {
		t.Fatalf("the dashboard has only %d queries", len(queries))
	}
	return queries
}
