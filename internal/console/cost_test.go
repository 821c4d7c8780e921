package console

import (
	"cmp"
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/brokertest"
	"odradek/internal/node/web"
	"odradek/internal/node/web/webtest"
	"odradek/internal/registry"
	"odradek/internal/registry/rest"
)

// Samples are valid requests that set every field. The test makes one field at a time extreme.
const (
	sampleQuery  = "name=t&topic=t&id=1&part=value&partition=0&offset=0"
	sampleSearch = `{"topic":"t","partitions":[0],"from":"offset","offset":0,"time":1,"limit":1,"filter":{"in":"","text":"a","field":"","equals":""}}`
	sampleRule   = `{"rule":{"principal":"User:u","host":"*","operation":"read","resource":"topic","name":"t"}}`

	sampleMetadata = `{"tags":{"R.f":["T"]},"properties":{"k":"v"},"sensitive":["k"]}`
	sampleRules    = `{"domainRules":[{"name":"r","kind":"CONDITION","mode":"WRITE","type":"CEL"}],"enableAt":"ALL"}`
	sampleTags     = `[{"schemaEntity":{"entityPath":"R.f","entityType":"sr_field"},"tags":["T"]}]`
	sampleSchema   = `"schema":"{\"type\":\"record\",\"name\":\"R\",\"fields\":[{\"name\":\"f\",\"type\":\"int\"}]}"`
)

// consoleSamples holds the bodies by route or by kind of change.
var consoleSamples = map[string]string{
	"login": `{"user":"","password":"","token":""}`, "logout": `{}`, "authorize": `{"path":"/"}`,
	"callback": `{"state":"s","code":"c","error":"e"}`, "preview": `{"kind":"k"}`, "apply": `{"id":"i"}`,
	"records": sampleSearch, "add rule": sampleRule, "delete rule": sampleRule,

	"create topic":      `{"name":"new","partitions":1,"replicas":1,"settings":"retention.ms=1"}`,
	"delete topic":      `{"name":"t"}`,
	"set topic":         `{"name":"t","settings":{"retention.ms":"1"}}`,
	"add partitions":    `{"name":"t","partitions":2}`,
	"delete records":    `{"name":"t","time":"now"}`,
	"produce":           `{"topic":"t","partition":0,"key":{"kind":"text","text":"k"},"value":{"kind":"text","text":"v"},"headers":["k: v"]}`,
	"send letters":      `{"topic":"t","letters":[{"partition":0,"offset":0}]}`,
	"set offsets":       `{"group":"g","topic":"t","partitions":[0],"to":"offset","offset":0,"time":1}`,
	"delete group":      `{"group":"g"}`,
	"move partition":    `{"topic":"t","partition":0,"replicas":[1]}`,
	"elect leaders":     `{}`,
	"set password":      `{"user":"u","password":"p"}`,
	"delete user":       `{"user":"u"}`,
	"set quota":         `{"for":[{"type":"user","name":"u"}],"limits":{"producer_byte_rate":1000}}`,
	"register schema":   `{"subject":"t","type":"AVRO",` + sampleSchema + `}`,
	"set compatibility": `{"subject":"t","level":"NONE"}`,
	"delete subject":    `{"subject":"t"}`,
}

func registrySample(path string) string {
	switch {
	case strings.HasPrefix(path, "/mode"):
		return `{"mode":"READWRITE"}`
	case strings.HasPrefix(path, "/config"):
		return `{"alias":"","compatibility":"NONE","compatibilityGroup":"g","defaultMetadata":` + sampleMetadata + `,"defaultRuleSet":` + sampleRules + `}`
	case strings.HasSuffix(path, "/tags"):
		return `{"newVersion":0,"tagsToAdd":` + sampleTags + `,"rulesToMerge":` + sampleRules + `,"rulesToRemove":["q"]}`
	}
	return `{` + sampleSchema + `,"schemaType":"AVRO","version":0,"references":[{"name":"E","subject":"base","version":1}],` +
		`"metadata":` + sampleMetadata + `,"ruleSet":` + sampleRules + `,"schemaTagsToAdd":` + sampleTags + `}`
}

// costMeter sends requests to a node's console and registry, and measures the whole process.
type costMeter struct {
	*browser
	root   string
	admin  *kadm.Client
	logged atomic.Int64
}

// Write counts log output.
func (m *costMeter) Write(line []byte) (int, error) {
	m.logged.Add(int64(len(line)))
	return len(line), nil
}

func newCostMeter(t *testing.T) *costMeter {
	m := &costMeter{}
	logger := slog.New(slog.NewTextHandler(m, nil))
	cluster := brokertest.Start(t, brokertest.Topic("t", 1), brokertest.Logger(logger), brokertest.Set("offsets.topic.num.partitions", "1"),
		brokertest.Set("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"), brokertest.Set("super.users", "User:ANONYMOUS"))
	seeds := kgo.SeedBrokers(cluster.Bootstrap()...)
	api := &rest.API{Registry: registry.Open([]kgo.Opt{seeds}, 1, logger), Logger: logger, ClusterID: func() string { return "c" }}
	t.Cleanup(api.Registry.Close)
	c := New(Options{Cluster: fakeCluster{cluster, true}, Schemas: api, Logger: logger})
	t.Cleanup(c.Close)
	m.root = webtest.Serve(t, allowAll{}, append(c.Routes(), web.Route{Path: "/*", Access: web.Client, Handler: api})...)
	jar, jarErr := cookiejar.New(nil)
	admin, err := kadm.NewOptClient(seeds)
	if err := cmp.Or(jarErr, err); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(admin.Close)
	m.admin, m.browser = admin, &browser{t, m.root + Path + "/", http.Client{Jar: jar}}
	m.logIn("")
	m.register("t", sampleSchema)
	return m
}

func (m *costMeter) send(method, path, body string) (int, string) {
	return webtest.Do(m.t, &m.http, method, m.root+path, body, csrfHeader+": 1")
}

func (m *costMeter) register(subject, schema string) {
	if status, response := m.send("POST", "/subjects/"+subject+"/versions", "{"+schema+"}"); status != http.StatusOK {
		m.t.Fatalf("registering a schema = %d %.200s, want 200", status, response)
	}
}

// stored returns the size of all partitions.
func (m *costMeter) stored() int {
	dirs, err := m.admin.DescribeBrokerLogDirs(m.t.Context(), 1, nil)
	if err != nil {
		m.t.Fatal(err)
	}
	return int(dirs.Size())
}

// check sends a request, confirms it if it is a preview, and compares its costs with their bounds.
// It reports whether the request has stored anything.
func (m *costMeter) check(method, path, body string) bool {
	var before, after runtime.MemStats
	stored, logged := m.stored(), m.logged.Load()
	runtime.ReadMemStats(&before)
	status, response := m.send(method, path, body)
	var previewed change
	if strings.HasSuffix(path, "/preview") && json.Unmarshal([]byte(response), &previewed) == nil && previewed.ID != "" {
		m.do("POST", "api/apply", `{"id":"`+previewed.ID+`"}`)
	}
	runtime.ReadMemStats(&after)
	stored = m.stored() - stored
	size := len(path) + len(body)
	// The constants cover the state of this small cluster, pooled buffers and background tasks.
	for _, cost := range []struct {
		name                    string
		got, multiple, constant int
	}{
		{"allocated", int(after.TotalAlloc - before.TotalAlloc), 300, 8 << 20},
		{"response", len(response), 16, 128 << 10},
		{"stored", stored, 16, 4 << 10},
		{"log", int(m.logged.Load() - logged), 4, 4 << 10},
	} {
		if limit := cost.multiple*size + cost.constant; cost.got > limit {
			m.t.Errorf("%s %.60s %.80q (%d bytes, status %d): %d %s bytes, want at most %d", method, path, body, size, status, cost.got, cost.name, limit)
		}
	}
	return stored > 0
}

func (m *costMeter) consoleBodies(name string) []string {
	if consoleSamples[name] == "" {
		m.t.Fatalf("consoleSamples has no body for %q", name)
	}
	return extremeBodies(consoleSamples[name])
}

func TestConsoleCostsAreProportionalToRequests(t *testing.T) {
	m, queries := newCostMeter(t), extremeQueries(t, ".")
	m.confirm(map[string]any{"kind": "produce", "topic": "t", "key": formData{"text", "k"}, "value": formData{"text", "v"}})
	m.confirm(map[string]any{"kind": "set offsets", "group": "t", "topic": "t", "to": "earliest"})
	for _, route := range slices.Sorted(maps.Keys(routes)) {
		method, name, _ := strings.Cut(route, " ")
		path := Path + "/api/" + name
		if method == http.MethodGet {
			for _, query := range queries {
				if name == "export" {
					query += "&search=" + url.QueryEscape(sampleSearch)
				}
				m.check(method, path+"?"+query+"&"+sampleQuery, "")
			}
			continue
		}
		for _, body := range m.consoleBodies(name) {
			m.check(method, path, body)
		}
	}
	for _, kind := range slices.Sorted(maps.Keys(planners)) {
		for _, body := range m.consoleBodies(kind) {
			m.check("POST", Path+"/api/preview", fmt.Sprintf(`{"kind":%q,%s`, kind, body[1:]))
		}
	}
}

func TestRegistryCostsAreProportionalToRequests(t *testing.T) {
	m, queries := newCostMeter(t), extremeQueries(t, "../registry/rest")
	for _, route := range rest.Routes() {
		if route.Method == http.MethodGet {
			for _, query := range queries {
				m.check(route.Method, fill(route.Path, "t", "1")+"?"+query, "")
			}
		}
	}
	// A long context is part of every name that a request resolves in it.
	context, subject, serial := ":."+longSegment+":", "", 0
	m.register(context+"base", `"schema":"{\"type\":\"enum\",\"name\":\"E\",\"symbols\":[\"A\"]}"`)
	// reset keeps the state that the next request reads small.
	reset := func() {
		serial++
		subject = fmt.Sprint(context, serial)
		m.send("DELETE", "/config", "")
		m.register(subject, sampleSchema)
	}
	reset()
	for _, route := range rest.Routes() {
		check := func(number, body string) {
			if m.check(route.Method, fill(route.Path, subject, number), body) {
				reset()
			}
		}
		sample := ""
		if route.Method == http.MethodPost || route.Method == http.MethodPut {
			sample = registrySample(route.Path)
			for _, body := range extremeBodies(sample) {
				check("1", body)
			}
		}
		if strings.Contains(route.Path, "*") {
			for _, number := range append([]string{"1", longSegment}, extremeNumbers...) {
				check(number, sample)
			}
		}
	}
}

// fill replaces the wildcards of a registry route.
func fill(path, subject, number string) string {
	return strings.NewReplacer("versions/*", "versions/"+number, "ids/*", "ids/"+number, "*", subject).Replace(path)
}

func TestRequestsBeyondTheLimitsAreRejected(t *testing.T) {
	m := newCostMeter(t)
	const preview, tooLong, tooMany = Path + "/api/preview", "the limit is 32767", "JSON elements"
	longest, long, many := extremeStrings[0], extremeStrings[1], strings.Repeat("0,", 250_000)
	for _, test := range []struct {
		method, path, body string
		status             int
		text               string
	}{
		{"POST", preview, `{"kind":"delete group","group":` + long + `}`, 400, tooLong},
		{"POST", preview, `{"kind":"set topic","name":"t","settings":{` + long + `:"1"}}`, 400, tooLong},
		{"POST", preview, `{"kind":"set quota","for":[{"name":` + long + `}]}`, 400, tooLong},
		{"POST", preview, `{"kind":"add partitions","name":"t","partitions":4294967298}`, 400, "at most 2147483647"},
		{"POST", preview, `{"a":[` + many + `0]}`, 413, tooMany},
		{"POST", preview, `{"kind":"produce","topic":"t","key":{"kind":"null"},"value":{"kind":"text","text":"\"` + many + `"}}`, 200, ""},
		{"POST", Path + "/api/login", `{"user":` + long + `}`, 400, tooLong},
		{"GET", Path + "/api/node?id=4294967297", "", 400, "at most 2147483647"},
		{"PUT", "/config/a", `{"alias":` + longest + `}`, 200, ""},
		{"PUT", "/config/a", `{"alias":` + long + `}`, 400, tooLong},
		{"POST", "/subjects/t", `{"references":[{"subject":` + long + `}],` + sampleSchema + `}`, 400, tooLong},
		{"POST", "/subjects/t", `{"a":[` + many + `0]}`, 413, tooMany},
	} {
		if status, response := m.send(test.method, test.path, test.body); status != test.status || !strings.Contains(response, test.text) {
			t.Errorf("%s %s %.60q = %d %.200s, want %d with %q", test.method, test.path, test.body, status, response, test.status, test.text)
		}
	}
}
