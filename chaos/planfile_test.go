package chaos

import (
	"os"
	"strings"
	"testing"
)

// withFault writes basePlan with one fault, given as JSON.
func withFault(t testing.TB, fault string) string {
	return strings.Replace(text(t, basePlan()), `"schedule": null`, `"schedule": [`+fault+`]`, 1)
}

func TestExampleInPackageCommentIsValid(t *testing.T) {
	source, err := os.ReadFile("doc.go")
	if err != nil {
		t.Fatal(err)
	}
	_, example, _ := strings.Cut(string(source), "//\t{\n")
	example, _, found := strings.Cut(example, "//\t}\n")
	if !found {
		t.Fatal("doc.go has no example of a plan file, which docs/development.md refers to")
	}
	if _, err := ReadPlan(strings.NewReader("{" + strings.ReplaceAll(example, "//\t", "") + "}")); err != nil {
		t.Errorf("the example is not a valid plan: %v", err)
	}
}

func TestReadPlanAcceptsEveryKind(t *testing.T) {
	for _, fault := range []string{
		`{"at":"6s","for":"1s","kind":"isolate","target":"node/1","params":{"clients":true}}`,
		`{"at":"6s","for":"1s","kind":"split","target":"nodes/1,3"}`,
		`{"at":"6s","for":"1s","kind":"one-way","target":"controller","params":{"direction":"in"}}`,
		`{"at":"6s","for":"1s","kind":"bridge","target":"leader/t0/1"}`,
		`{"at":"6s","for":"1s","kind":"ring","target":"all"}`,
		`{"at":"6s","kind":"reset","target":"all"}`,
		`{"at":"6s","for":"1s","kind":"slow-link","target":"all","params":{"bytes_per_second":100000,
		  "delay":{"distribution":"bimodal","mean":"1ms","slow":"200ms","slow_share":0.1}}}`,
		`{"at":"6s","for":"1s","kind":"crash","target":"node/5"}`,
		`{"at":"6s","for":"1s","kind":"crash-at-call","target":"node/1","params":{"call":100}}`,
		`{"at":"6s","for":"1s","kind":"crash-at-point","target":"node/1","params":{"point":"sync-dir","nth":3}}`,
		`{"at":"6s","for":"1s","kind":"power-loss","target":"all"}`,
		`{"at":"6s","for":"1s","kind":"stop","target":"node/1"}`,
		`{"at":"0s","for":"9s","kind":"late-start","target":"node/4"}`,
		`{"at":"6s","for":"1s","kind":"slow-disk","target":"node/1","params":{"factor":2.5}}`,
		`{"at":"6s","for":"1s","kind":"stall-disk","target":"node/1"}`,
		`{"at":"39s","for":"1s","kind":"pause","target":"node/1"}`,
		`{"at":"6s","for":"1s","kind":"disk-error","target":"all","params":{"op":"sync","share":0.5}}`,
		`{"at":"6s","for":"1s","kind":"full-disk","target":"node/1","params":{"bytes":4096}}`,
		`{"at":"6s","for":"1s","kind":"failed-directory","target":"controller","params":{"dir":1}}`,
		`{"at":"6s","for":"1s","kind":"clogged-directory","target":"all","params":{"dir":1}}`,
		`{"at":"6s","for":"1s","kind":"bit-rot","target":"controller","params":{"share":0.01}}`,
		`{"at":"6s","for":"1s","kind":"misdirected-write","target":"node/1","params":{"share":0.01}}`,
		`{"at":"6s","for":"1s","kind":"wipe-disk","target":"node/1"}`,
		`{"at":"6s","for":"1s","kind":"old-disk","target":"node/4"}`,
		`{"at":"6s","for":"1s","kind":"swap-disks","target":"nodes/2,5"}`,
		`{"at":"6s","for":"1s","kind":"lose-connections","target":"all","params":{"clients":true}}`,
		`{"at":"6s","for":"1s","kind":"no-connects","target":"node/1","params":{"refuse":true}}`,
		`{"at":"6s","for":"1s","kind":"short-io","target":"all","params":{"share":1}}`,
		`{"at":"6s","for":"9s","kind":"crash-loop","target":"controller","params":{"every":"300ms"}}`,
		`{"at":"6s","for":"1s","kind":"memory-limit","target":"node/1","params":{"bytes":1048576}}`,
		`{"at":"6s","for":"1s","kind":"old-version","target":"node/1"}`,
		`{"at":"6s","for":"1s","kind":"clock-step","target":"node/1","params":{"step":"-1h"}}`,
		`{"at":"6s","for":"1s","kind":"clock-drift","target":"node/1","params":{"ppm":-200}}`,
		`{"at":"6s","kind":"hand-over","target":"leader/t0/0"}`,
		`{"at":"6s","for":"1s","kind":"crash","target":"all","after":{"probe":"truncated","within":"10s"}}`,
		`{"at":"6s","for":"1s","kind":"power-loss-at-point","target":"node/2","params":{"point":"sync"},"after":{"probe":"any","within":"10s","delay":"50ms","times":3}}`,
		`{"at":"6s","kind":"hand-over","target":"all","after":{"probe":"transaction-decided","within":"10s"}}`,
		`{"at":"6s","stays":true,"kind":"crash","target":"node/1"}`,
		`{"at":"6s","stays":true,"kind":"isolate","target":"node/2","params":{"clients":true}}`,
	} {
		if _, err := ReadPlan(strings.NewReader(withFault(t, fault))); err != nil {
			t.Errorf("%s: %v", fault, err)
		}
	}
}

func TestReadPlanExplainsInvalidFaults(t *testing.T) {
	for _, c := range []struct{ name, fault, words string }{
		{"unknown kind", `{"at":"6s","for":"1s","kind":"flood","target":"all"}`, `kind must be one of isolate, split`},
		{"unknown field", `{"at":"6s","untl":"1s"}`, `schedule[0]: unknown field "untl"; valid fields: after, at, for, kind, params, stays, target`},
		{"unknown param", `{"at":"6s","for":"1s","kind":"crash","target":"all","params":{"dly":1}}`, `schedule[0].params: unknown field "dly"`},
		{"case matters", `{"At":"6s"}`, `unknown field "At"`},
		{"unknown delay field", `{"params":{"delay":{"p99":1}}}`, `schedule[0].params.delay: unknown field "p99"`},
		{"param of another kind", `{"at":"6s","for":"1s","kind":"crash","target":"all","params":{"call":1}}`, `crash does not accept the parameter call; its parameters are: none`},
		{"param missing", `{"at":"6s","for":"1s","kind":"one-way","target":"all"}`, `one-way needs direction`},
		{"slow link without parameters", `{"at":"6s","for":"1s","kind":"slow-link","target":"all"}`, `needs delay or bytes_per_second`},
		{"direction", `{"at":"6s","for":"1s","kind":"one-way","target":"all","params":{"direction":"up"}}`, `direction must be one of in, out, got up`},
		{"point", `{"at":"6s","for":"1s","kind":"crash-at-point","target":"all","params":{"point":"x"}}`, `must be one of create, remove, rename, sync`},
		{"op", `{"at":"6s","for":"1s","kind":"disk-error","target":"all","params":{"op":"x","share":1}}`, `must be one of read, write, sync`},
		{"disk share", `{"at":"6s","for":"1s","kind":"bit-rot","target":"all","params":{"share":2}}`, `greater than 0 and at most 1`},
		{"dir", `{"at":"6s","for":"1s","kind":"failed-directory","target":"node/1","params":{"dir":2}}`, `dir must be between 1 and 1`},
		{"room", `{"at":"6s","for":"1s","kind":"full-disk","target":"all","params":{"bytes":-1}}`, `bytes must be at least 0, got -1`},
		{"three swapped", `{"at":"6s","for":"1s","kind":"swap-disks","target":"nodes/1,2,3"}`, `two nodes by number`},
		{"all disks wiped", `{"at":"6s","for":"1s","kind":"wipe-disk","target":"all"}`, `one node by number`},
		{"every", `{"at":"6s","for":"1s","kind":"crash-loop","target":"all","params":{"every":"-1s"}}`, `every must be greater than 0`},
		{"step", `{"at":"6s","for":"1s","kind":"clock-step","target":"all","params":{"step":"-10000h"}}`, `step must be between -8784h0m0s and 8784h0m0s, got -10000h0m0s`},
		{"ppm", `{"at":"6s","for":"1s","kind":"clock-drift","target":"all","params":{"ppm":1000000}}`, `ppm must be between -500000 and 500000, got 1000000`},
		{"factor", `{"at":"6s","for":"1s","kind":"slow-disk","target":"all","params":{"factor":0.5}}`, `factor must be greater than 1`},
		{"call", `{"at":"6s","for":"1s","kind":"crash-at-call","target":"all","params":{"call":-1}}`, `call must be between 1 and`},
		{"bandwidth", `{"at":"6s","for":"1s","kind":"slow-link","target":"all","params":{"bytes_per_second":1}}`, `must be at least 1024`},
		{"distribution", `{"at":"6s","for":"1s","kind":"slow-link","target":"all","params":{"delay":{"distribution":"normal","mean":"1s"}}}`, `must be one of constant, exponential, bimodal`},
		{"delay", `{"at":"6s","for":"1s","kind":"slow-link","target":"all","params":{"delay":{"distribution":"constant","mean":"1h"}}}`, `at most 1m0s`},
		{"slow of a constant", `{"at":"6s","for":"1s","kind":"slow-link","target":"all","params":{"delay":{"distribution":"constant","mean":"1s","slow":"2s"}}}`, `only valid for the bimodal`},
		{"share", `{"at":"6s","for":"1s","kind":"slow-link","target":"all","params":{"delay":{"distribution":"bimodal","mean":"1s","slow":"2s","slow_share":1}}}`, `slow_share (1) strictly between 0 and 1`},
		{"unknown probe", `{"at":"6s","for":"1s","kind":"crash","target":"all","after":{"probe":"x","within":"1s"}}`, `after.probe must be one of any, isr-of-one,`},
		{"waits for no time", `{"at":"6s","for":"1s","kind":"crash","target":"all","after":{"probe":"any"}}`, `after.within must be greater than 0`},
		{"waits too long", `{"at":"6s","for":"1s","kind":"crash","target":"all","after":{"probe":"any","within":"33s","delay":"1s"}}`, `must be within the fault phase, from 5s to 40s, got 6s to 41s`},
		{"negative delay", `{"at":"6s","for":"1s","kind":"crash","target":"all","after":{"probe":"any","within":"1s","delay":"-1s"}}`, `after.delay must be between 0 and 1h, got -1s`},
		{"too often", `{"at":"6s","for":"1s","kind":"crash","target":"all","after":{"probe":"any","within":"1s","times":-1}}`, `after.times must be between 0 and 1000, got -1`},
		{"waits and stays", `{"at":"6s","stays":true,"kind":"crash","target":"node/1","after":{"probe":"any","within":"1s"}}`, `starts with the run or lasts to its end`},
		{"a ring around a node", `{"at":"6s","for":"1s","kind":"ring","target":"all","after":{"probe":"any","within":"1s"}}`, `ring, which does not target a single node`},
		{"before the fault phase", `{"at":"2s","for":"1s","kind":"crash","target":"all"}`, `must be within the fault phase, from 5s to 40s`},
		{"into the heal phase", `{"at":"39s","for":"2s","kind":"crash","target":"all"}`, `must be within the fault phase`},
		{"negative", `{"at":"-1s","for":"2s","kind":"crash","target":"all"}`, `at must be at least 0`},
		{"never undone", `{"at":"6s","kind":"crash","target":"all"}`, `for must be positive for crash`},
		{"stays for a time", `{"at":"6s","for":"1s","stays":true,"kind":"crash","target":"node/1"}`, `for must not be set if the fault stays`},
		{"a role stays", `{"at":"6s","stays":true,"kind":"crash","target":"controller"}`, `only isolate, crash of one node`},
		{"a slow disk stays", `{"at":"6s","stays":true,"kind":"slow-disk","target":"node/1","params":{"factor":2}}`, `slow-disk of node/1 cannot stay`},
		{"reset for a time", `{"at":"6s","for":"1s","kind":"reset","target":"all"}`, `reset is instantaneous`},
		{"bare number", `{"at":6,"kind":"reset","target":"all"}`, `is not a string such as "1.5s"`},
		{"no unit", `{"at":"6","kind":"reset","target":"all"}`, `is not written as "1.5s"`},
		{"node that is not there", `{"at":"6s","kind":"reset","target":"node/6"}`, `the cluster has nodes 1 to 5`},
		{"node 0", `{"at":"6s","kind":"reset","target":"node/0"}`, `target must be node/N`},
		{"two as one", `{"at":"6s","kind":"reset","target":"node/1,2"}`, `target must be node/N`},
		{"descending", `{"at":"6s","kind":"reset","target":"nodes/2,1"}`, `target must be node/N`},
		{"more than all", `{"at":"6s","kind":"reset","target":"all/1"}`, `target must be node/N`},
		{"unknown topic", `{"at":"6s","kind":"reset","target":"leader/x/0"}`, `no topic "x"`},
		{"unknown partition", `{"at":"6s","kind":"reset","target":"leader/t0/2"}`, `partitions 0 to 1`},
		{"first without a role", `{"at":"6s","kind":"reset","target":"first-node/1"}`, `target must be node/N`},
		{"leader of nothing", `{"at":"6s","kind":"reset","target":"leader/t0"}`, `target must be node/N`},
		{"unknown role", `{"at":"6s","kind":"reset","target":"boss"}`, `controller`},
		{"ring of one", `{"at":"6s","for":"1s","kind":"ring","target":"node/1"}`, `target must be all`},
		{"bridge of two", `{"at":"6s","for":"1s","kind":"bridge","target":"nodes/1,2"}`, `target must be a single node`},
	} {
		t.Run(c.name, func(t *testing.T) {
			_, err := ReadPlan(strings.NewReader(withFault(t, c.fault)))
			if err == nil {
				t.Fatal("the plan was accepted, want an error")
			}
			if !strings.Contains(err.Error(), c.words) {
				t.Errorf("got error %q, want one containing %q", err, c.words)
			}
		})
	}
}

func TestValidateExplainsInvalidPlans(t *testing.T) {
	for _, c := range []struct {
		name   string
		change func(*Plan)
		words  string
	}{
		{"version", func(p *Plan) { p.Version = 2 }, "reads version 1"},
		{"move of no topic", func(p *Plan) { p.Reassignments = []Reassignment{{At: p.Phases.Calm, Topic: "x"}} }, `topic "x" is not`},
		{"move of no partition", func(p *Plan) { p.Reassignments = []Reassignment{{At: p.Phases.Calm, Topic: "t0", Partition: 2}} }, "partition must be between 0 and 1 for topic t0"},
		{"move too early", func(p *Plan) { p.Reassignments = []Reassignment{{Topic: "t0"}} }, "must be within the fault phase"},
		{"move to an unknown node", func(p *Plan) {
			p.Reassignments = []Reassignment{{At: p.Phases.Calm, Topic: "t0", Replicas: []int{1, 6}}}
		}, "distinct nodes between 1 and 5"},
		{"move twice to a node", func(p *Plan) {
			p.Reassignments = []Reassignment{{At: p.Phases.Calm, Topic: "t0", Replicas: []int{1, 1}}}
		}, "distinct nodes"},
		{"no time", func(p *Plan) { p.Phases = Phases{} }, "the total must be greater than 0"},
		{"negative phase", func(p *Plan) { p.Phases.Heal = -1 }, "must last between 0 and"},
		{"overflow", func(p *Plan) { p.Phases.Heal = 1 << 62 }, "must last between 0 and"},
		{"no nodes", func(p *Plan) { p.Cluster.Nodes = 0 }, "cluster.nodes must be between 1 and 9, got 0"},
		{"too few nodes", func(p *Plan) { p.Cluster.Nodes = 2 }, "replication_factor must be between 1 and 2"},
		{"topic name", func(p *Plan) { p.Cluster.Topics[0].Name = "a/b" }, `got "a/b"`},
		{"topic twice", func(p *Plan) { p.Cluster.Topics = append(p.Cluster.Topics, p.Cluster.Topics[0]) }, "duplicate topic name"},
		{"partitions", func(p *Plan) { p.Cluster.Topics[0].Partitions = 0 }, "partitions must be between 1 and 256, got 0"},
		{"min.insync", func(p *Plan) { p.Cluster.Topics[0].Config["min.insync.replicas"] = "4" }, `between 1 and 3, the replication factor, got "4"`},
		{"min.insync word", func(p *Plan) { p.Cluster.Topics[0].Config["min.insync.replicas"] = "two" }, `got "two"`},
		{"tombstones without keys", func(p *Plan) { p.Producers[0].Tombstones = 0.5 }, "and 0 if keys is 0"},
		{"compacted without keys", func(p *Plan) { p.Cluster.Topics[0].Config["cleanup.policy"] = "compact" }, "rejects records without a key"},
		{"pause", func(p *Plan) { p.Consumers[0].Pause = -1 }, "pause must be between 0 and 1m, got -1ns"},
		{"deleter", func(p *Plan) { p.Deleters = []Deleter{{Topics: []string{"t0"}}} }, "deleters[0]: every must be greater than 0"},
		{"deleter of a compacted topic", func(p *Plan) {
			p.Producers[0].Keys = 1
			p.Cluster.Topics[0].Config["cleanup.policy"] = "compact"
			p.Deleters = []Deleter{{Topics: []string{"t0"}, Every: 1}}
		}, "cleanup.policy of t0 must include delete"},
		{"group", func(p *Plan) { p.Groups = []Group{{Name: "g", Topics: []string{"t0"}, Members: 1, Session: 1}} }, `balancer must be one of range, cooperative-sticky, got ""`},
		{"group without members", func(p *Plan) { p.Groups = []Group{{Name: "g", Topics: []string{"t0"}}} }, "members must be at least 1, got 0"},
		{"too many members", func(p *Plan) { p.Groups = []Group{{Name: "g", Members: 1 << 30}} }, "the maximum is 64"},
		{"buggify", func(p *Plan) { p.Cluster.Buggify = &Buggify{Points: []string{"x"}} }, `point must be one of roll-early`},
		{"buggify never", func(p *Plan) { p.Cluster.Buggify = &Buggify{} }, "share must be greater than 0"},
		{"acks", func(p *Plan) { p.Producers[0].Acks = "-1" }, `producers[0]: acks must be one of "0", "1", "all", got "-1"`},
		{"idempotent", func(p *Plan) { p.Producers[0].Acks, p.Producers[0].Idempotent = "1", true }, `idempotent requires acks "all"`},
		{"rate", func(p *Plan) { p.Producers[0].RecordsPerSecond = 0 }, "records_per_second"},
		{"value", func(p *Plan) { p.Producers[0].ValueBytes = 1 }, "value_bytes"},
		{"keys", func(p *Plan) { p.Producers[0].Keys = -1 }, "keys"},
		{"batch", func(p *Plan) { p.Producers[0].BatchBytes = 0 }, "batch_bytes"},
		{"linger", func(p *Plan) { p.Producers[0].Linger = -1 }, "linger"},
		{"in flight", func(p *Plan) { p.Producers[0].MaxInFlight = 0 }, "max_in_flight"},
		{"codec", func(p *Plan) { p.Producers[0].Compression = "rar" }, "must be one of none, gzip"},
		{"topics", func(p *Plan) { p.Producers[0].Topics = []string{"x"} }, `no topic "x"`},
		{"no topics", func(p *Plan) { p.Consumers[0].Topics = nil }, "consumers[0]: topics must not be empty"},
		{"fetch", func(p *Plan) { p.Consumers[0].MaxBytes = 0 }, "max_bytes"},
		{"wait", func(p *Plan) { p.Consumers[0].MaxWait = -1 }, "max_wait"},
		{"rewind", func(p *Plan) { p.Consumers[0].Rewind = 2 }, "rewind must be between 0 and 1"},
		{"waiter", func(p *Plan) { p.Side.Waiters = []Waiter{{Topic: "t0"}} }, "side.waiters[0]: wait must be"},
		{"transactor", func(p *Plan) { p.Side.Transactors = []Transactor{{Topics: []string{"t0"}}} }, "side.transactors[0]: records must be"},
		{"keeper", func(p *Plan) { p.Side.Keepers = []Keeper{{Group: "k", Topics: []string{"x"}}} }, `side.keepers[0]: topics: the cluster has no topic "x"`},
		{"stranger", func(p *Plan) { p.Side.Strangers = []Stranger{{Group: "g", Topics: []string{"t0"}}} }, "side.strangers[0]: every must be"},
		{"clients", func(p *Plan) { p.Consumers = make([]Consumer, 100) }, "too many clients: got 101, the maximum is 64"},
	} {
		t.Run(c.name, func(t *testing.T) {
			p := basePlan()
			if err := p.Validate(); err != nil {
				t.Fatal(err)
			}
			c.change(&p)
			err := p.Validate()
			if err == nil || !strings.Contains(err.Error(), c.words) {
				t.Errorf("got error %v, want one containing %q", err, c.words)
			}
		})
	}
}

func TestReadPlanRejectsMalformedFiles(t *testing.T) {
	good := text(t, basePlan())
	for _, c := range []struct{ name, text, words string }{
		{"empty", "", "plan: "},
		{"no version", "{}", "odradek_plan"},
		{"another version first", `{"odradek_plan": 2, "new_field": 1}`, "odradek_plan 2 is not supported: this program reads version 1"},
		{"unknown field at the top", `{"odradek_plan": 1, "nodes": 3}`, `plan: line 1: unknown field "nodes"; valid fields: activity, app, branch, cluster,`},
		{"two plans", good + good, "line 49"},
		{"broken line", "{\n\"odradek_plan\": 1,\n]", "line 2: trailing comma"},
		{"a value that is not allowed", strings.Replace(good, `"nodes": 5`, `"nodes": 500`, 1), "plan: line 11: cluster.nodes must be between 1 and 9, got 500"},
	} {
		t.Run(c.name, func(t *testing.T) {
			_, err := ReadPlan(strings.NewReader(c.text))
			if err == nil || !strings.Contains(err.Error(), c.words) {
				t.Errorf("got error %v, want one containing %q", err, c.words)
			}
		})
	}
}

func FuzzReadPlan(f *testing.F) {
	f.Add(text(f, basePlan()))
	f.Add(text(f, Draw(7)))
	f.Add(`{"odradek_plan": 1}`)
	f.Fuzz(func(t *testing.T, input string) {
		p, err := ReadPlan(strings.NewReader(input))
		if err != nil {
			return
		}
		p.Promises()
		if _, err := ReadPlan(strings.NewReader(text(t, p))); err != nil {
			t.Fatalf("a plan that was accepted is rejected after writing it: %v", err)
		}
	})
}
