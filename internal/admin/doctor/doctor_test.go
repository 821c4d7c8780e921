package doctor

import (
	"encoding/json"
	"strings"
	"testing"
	"time"
)

var now = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

// healthy returns a cluster without findings.
func healthy() *Cluster {
	c := &Cluster{At: now, Level: 30, Newest: 30}
	for id := int32(1); id <= 3; id++ {
		c.Nodes = append(c.Nodes, Node{
			ID: id, Dirs: []Dir{{Path: "/data", Total: 1000, Usable: 600}}, CertificateEnds: now.AddDate(1, 0, 0),
			Settings: map[string]string{"listeners": "PLAINTEXT://127.0.0.1:9092", "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT", "log.retention.ms": "1000"},
		})
		c.Voters = append(c.Voters, Voter{ID: id, Silent: time.Second})
	}
	c.Topics = []Topic{{Name: "orders", MinInsync: 2, Partitions: []Partition{
		{Index: 0, Leader: 1, Replicas: []int32{1, 2, 3}, ISR: []int32{1, 2, 3}}, {Index: 1, Leader: 2, Replicas: []int32{2, 3, 1}, ISR: []int32{1, 2, 3}},
	}}}
	c.Groups = []Group{{Name: "billing", Members: 1, Lag: 5, Grew: 5}, {Name: "done", Lag: 5}}
	return c
}

func TestClusterFindings(t *testing.T) {
	if found := ExamineCluster(healthy()); len(found) != 0 {
		t.Errorf("a healthy cluster has findings %v, want none", found)
	}
	partition := func(c *Cluster, n int) *Partition { return &c.Topics[0].Partitions[n] }
	for _, c := range []struct {
		name  string
		spoil func(*Cluster)
		want  []string // the prefix of each finding, in order
	}{
		{"offline", func(c *Cluster) {
			c.Nodes[1].Down = true
			partition(c, 1).Leader, partition(c, 1).ISR = -1, nil
			partition(c, 1).Replicas = []int32{2}
		}, []string{"critical: 1 partition is offline (orders-1): node 2 is down. Start node 2.", "warning: node 2 is registered but not running", "warning: 1 topic has a single replica"}},
		{"group ahead of a log", func(c *Cluster) { c.Groups[1].Ahead = []string{"orders-0"} },
			[]string{"warning: group done has committed offsets beyond the end of orders-0"}},
		{"below min.insync.replicas", func(c *Cluster) { partition(c, 0).ISR = []int32{1} },
			[]string{"critical: 1 partition rejects records with acks=all, because the ISR is smaller than min.insync.replicas (orders-0): replicas on nodes 2, 3 have not caught up"}},
		{"fewer replicas than min.insync.replicas, and more being added", func(c *Cluster) {
			c.Topics[0].MinInsync = 4
			partition(c, 0).Replicas, partition(c, 0).ISR, partition(c, 0).Adding = []int32{1, 2, 3}, []int32{1, 2}, []int32{3}
		}, []string{"critical: 1 partition rejects records with acks=all, because the ISR is smaller than min.insync.replicas (orders-0): replicas on node 3 have not caught up. " +
			"If they don't catch up, look for errors and throttling in the log of node 3. The replicas that a reassignment adds to orders-0 count toward the minimum"}},
		{"under-replicated", func(c *Cluster) { partition(c, 0).ISR, partition(c, 1).ISR = []int32{1, 2}, []int32{1, 2} },
			[]string{"warning: 2 partitions are under-replicated (orders-0, orders-1): replicas on node 3 have not caught up"}},
		{"being moved", func(c *Cluster) { partition(c, 0).Replicas, partition(c, 0).Adding = []int32{1, 2, 3, 4}, []int32{4} },
			[]string{"warning: a reassignment is waiting to move a partition (orders-0): node 4 is down"}},
		{"failed disk", func(c *Cluster) { c.Nodes[0].Dirs[0].Failed = true }, []string{"critical: data directory /data of node 1 failed"}},
		{"full disks", func(c *Cluster) { c.Nodes[0].Dirs[0].Usable, c.Nodes[1].Dirs[0].Usable = 100, 10 },
			[]string{"critical: node 2: the disk of /data is 99% full", "warning: node 1: the disk of /data is 90% full"}},
		{"cordoned", func(c *Cluster) { c.Nodes[0].Dirs[0].Cordoned = true }, []string{"advice: data directory /data of node 1 accepts no new replicas"}},
		{"voters", func(c *Cluster) { c.Voters[2].Silent = time.Hour }, []string{"warning: node 3 is a voter of the metadata quorum and is unavailable; the next failure blocks"}},
		{"an unregistered voter", func(c *Cluster) { c.Voters = append(c.Voters, Voter{ID: -1, Silent: -1}, Voter{ID: 1}) },
			[]string{"warning: a voter of the metadata quorum has never registered; the quorum survives 1 more failure."}},
		{"a voter that a new controller has not heard from", func(c *Cluster) { c.Voters[2] = Voter{ID: 9, Silent: -1, Probed: true, Reachable: true} }, nil},
		{"a voter that has just stopped", func(c *Cluster) { c.Voters[2].Probed = true }, []string{"warning: node 3 is a voter of the metadata quorum and is unavailable"}},
		{"a voter behind a cut", func(c *Cluster) {
			c.Prober, c.ProbeTime, c.Voters[2] = 1, 1500*time.Millisecond, Voter{ID: 3, Address: "c:9093", Silent: time.Second, Probed: true}
		}, []string{"warning: the link from node 1 to node 3 at c:9093 is cut"}},
		{"a voter that has just vanished", func(c *Cluster) {
			c.ProbeTime, c.Voters[2] = 1500*time.Millisecond, Voter{ID: 3, Silent: 2 * time.Second, Probed: true}
		}, []string{"warning: node 3 is a voter of the metadata quorum and is unavailable"}},
		{"no majority", func(c *Cluster) {
			c.NoController, c.Voters[1], c.Voters[2] = true, Voter{ID: 2, Address: "b:9093", Probed: true}, Voter{ID: 9, Probed: true}
			c.Nodes[1] = Node{ID: 2, Address: "b:9092", Down: true, Unreachable: true}
		}, []string{
			"critical: the metadata quorum has no majority that can be reached from here, as 2 of 3 voters are unreachable (node 2 at b:9093, node 9)",
			"critical: 1 partition has an unreachable leader (orders-1)", "critical: 1 partition can't acknowledge records with acks=all",
			"warning: node 2 is registered as running, but does not respond at b:9092",
		}},
		{"a majority without a leader", func(c *Cluster) { c.NoController, c.Voters[2].Probed = true, true }, []string{"critical: the metadata quorum has no active controller"}},
		{"replicas on a controller", func(c *Cluster) {
			c.Nodes[2], partition(c, 0).ISR = Node{ID: 3, Down: true, NoBroker: true, InQuorum: true}, []int32{1, 2}
		}, []string{"warning: node 3 does not have the broker role, but still has 2 replicas", "warning: 1 partition is under-replicated (orders-0): node 3 is not a broker"}},
		{"throttles", func(c *Cluster) {
			const key = "leader.replication.throttled.replicas"
			c.Throttles = []Throttle{{Entity: "topic a", Key: key, Value: "*"}, {Entity: "topic b", Key: key, Value: "0:1"}, {Entity: "all brokers", ByCommand: true}}
		}, []string{
			"warning: replication is still throttled for moves that have ended (all brokers)", "warning: topic b has leader.replication.throttled.replicas set",
			"advice: leader.replication.throttled.replicas=* is set for topic a",
		}},
		{"even quorum", func(c *Cluster) { c.Voters = c.Voters[:2] }, []string{"advice: the metadata quorum has 2 voters"}},
		{"one voter", func(c *Cluster) { c.Voters = c.Voters[:1] }, []string{"warning: the metadata quorum has only one voter"}},
		{"certificates", func(c *Cluster) {
			c.Nodes[0].CertificateEnds, c.Nodes[1].CertificateEnds = now.AddDate(0, 0, 7), now.AddDate(0, 0, -1)
		},
			[]string{"critical: the certificate of node 2 expired on 2026-02-28", "warning: the certificate of node 1 expires on 2026-03-08"}},
		{"intermediate CA", func(c *Cluster) { c.Nodes[0].CertificateEnds, c.Nodes[0].ExpiringCA = now.AddDate(0, 0, 1), "issuing" },
			[]string{"warning: the certificate of node 1 expires on 2026-03-02, together with its CA issuing"}},
		{"topics on a full disk", func(c *Cluster) {
			c.Nodes[0].Dirs[0].Usable, c.Nodes[0].Dirs[0].Topics = 100, []TopicSize{{"logs", 20 << 20, 500}, {"orders", 30 << 30, 0}}
		}, []string{"warning: node 1: the disk of /data is 90% full; largest topics: orders (30 GiB), logs (20 MiB); growing: logs (500 B/s)"}},
		{"different settings", func(c *Cluster) { c.Nodes[2].Settings["log.retention.ms"] = "5" },
			[]string{`warning: nodes have different values of log.retention.ms: "1000" on nodes 1, 2, "5" on node 3`}},
		{"ignored settings", func(c *Cluster) { c.Nodes[0].Ignored = map[string]string{"min.insync.replicas": "1"} }, []string{"advice: min.insync.replicas=1 in the configuration file of node 1"}},
		{"clocks", func(c *Cluster) { c.ControllerAhead = -time.Minute }, []string{"warning: the active controller's clock is 1m0s behind this machine's"}},
		{"hanging transaction", func(c *Cluster) {
			c.Transactions = []Transaction{{Topic: "orders", Partition: 1, ProducerID: 7, Start: 42, Last: now.Add(-time.Hour)}}
		}, []string{"critical: a transaction of producer 7 has been hanging in orders-1 since 2026-03-01 11:00:00"}},
		{"abandoned group", func(c *Cluster) { c.Groups[1].Grew = 1 }, []string{"warning: group done has no members"}},
		{"min.insync.replicas", func(c *Cluster) { c.Topics[0].MinInsync = 1 }, []string{"warning: 1 topic has min.insync.replicas=1"}},
		{"unclean elections", func(c *Cluster) { c.Topics[0].Unclean = true }, []string{"warning: 1 topic allows electing leaders that lack"}},
		{"open listener", func(c *Cluster) { c.Nodes[0].Settings["listeners"] = "PLAINTEXT://:9092,CONTROLLER://:9093" },
			[]string{"advice: anyone on the network can read, write and delete everything: node 1 at PLAINTEXT://:9092"}},
		{"upgrade", func(c *Cluster) { c.Level = 29 }, []string{"advice: all nodes support metadata.version 4.3, but the cluster still uses 4.2"}},
		{"failed query", func(c *Cluster) { c.Unknown = []string{"consumer groups (denied)"} }, []string{"warning: not checked: consumer groups (denied)"}},
	} {
		cluster := healthy()
		c.spoil(cluster)
		compare(t, c.name, ExamineCluster(cluster), c.want)
	}
}

func TestDataFindings(t *testing.T) {
	intact := func() *Data {
		return &Data{Dir: Dir{Path: "/data", Total: 1000, Usable: 500}, Identity: map[string]string{"version": "1"}, Quorum: true, Logs: 3, Level: 30}
	}
	if found := ExamineData(intact()); len(found) != 0 {
		t.Errorf("an intact directory has findings %v, want none", found)
	}
	for _, c := range []struct {
		name  string
		spoil func(*Data)
		want  []string
	}{
		{"no identity", func(d *Data) { d.Identity = nil }, []string{"critical: /data has logs, but no meta.properties"}},
		{"empty", func(d *Data) { *d = Data{Dir: d.Dir} }, []string{"advice: /data is not the data directory of a node yet"}},
		{"a later format", func(d *Data) { d.Identity["version"] = "2" }, []string{`critical: meta.properties in /data has version "2"`}},
		{"later metadata", func(d *Data) { d.Level = 99 }, []string{"critical: the metadata in /data has metadata.version level 99"}},
		{"damage", func(d *Data) { d.Damage = []string{"a", "b"} }, []string{"warning: files are damaged in 2 places, first a"}},
		{"metadata damage", func(d *Data) { d.Damage = []string{"a", "d/__cluster_metadata/b"} }, []string{"critical: the metadata log is damaged"}},
		{"full", func(d *Data) { d.Usable = 0 }, []string{"critical: the disk of /data is 100% full"}},
		{"in use", func(d *Data) { d.InUse = true }, []string{"advice: a running node uses /data"}},
		{"strays", func(d *Data) { d.Strays = []string{"x"} }, []string{"advice: 1 log is kept"}},
		{"foreign files", func(d *Data) { d.Foreign = []string{"1", "2", "3", "4", "5", "6", "7"} }, []string{"advice: /data has entries that the broker did not create (1, 2, 3, 4, 5 and 2 more)"}},
	} {
		data := intact()
		c.spoil(data)
		compare(t, c.name, ExamineData(data), c.want)
	}
}

func compare(t *testing.T, name string, found []Finding, want []string) {
	t.Helper()
	for i, f := range found {
		if i >= len(want) || !strings.HasPrefix(f.String(), want[i]) {
			t.Errorf("%s: finding %d is %q, want findings that start with %q", name, i+1, f, want)
		}
		if f.Remedy == "" || strings.HasSuffix(f.Remedy, ".") || strings.Contains(f.String(), "\n") {
			t.Errorf("%s: got %q, want one line with a remedy that has no final period", name, f)
		}
	}
	if len(found) < len(want) {
		t.Errorf("%s: %d findings, want %q", name, len(found), want)
	}
}

func TestFindingAsJSON(t *testing.T) {
	text, err := json.Marshal(Finding{Warning, "w", "r"})
	if want := `{"urgency":"warning","finding":"w","remedy":"r"}`; err != nil || string(text) != want {
		t.Errorf("Marshal = %s, %v, want %s", text, err, want)
	}
}

func TestFindingsQuoteUntrustedText(t *testing.T) {
	c := healthy()
	c.Groups = []Group{{Name: "a --execute #", Lag: 1, Grew: 1}, {Name: "b\n", Ahead: []string{"orders-0"}}}
	c.Nodes[0].Ignored = map[string]string{"key": "x, y"}
	c.Throttles = []Throttle{{Key: "rate", Value: "1\r"}}
	var text string
	for _, f := range ExamineCluster(c) {
		text += f.String()
	}
	for _, want := range []string{"--group 'a --execute #'", `--group $'b\x0a'`, "--add-config 'key=[x, y]'", `rate=1\x0d`} {
		if !strings.Contains(text, want) {
			t.Errorf("findings %q do not contain %s", text, want)
		}
	}
}
