package balance

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"pgregory.net/rapid"

	_ "odradek/broker/base/steady"
)

const tolerance = 0.1

// cluster is the input of a plan.
type cluster struct {
	nodes      []Node
	partitions []Partition
}

func drawCluster(t *rapid.T) cluster {
	var c cluster
	racks, sized := rapid.IntRange(1, 4).Draw(t, "racks"), rapid.IntRange(0, 3).Draw(t, "sized") > 0
	for id := range int32(rapid.IntRange(1, 8).Draw(t, "nodes")) {
		n := Node{ID: id, Rack: fmt.Sprint(rapid.IntRange(1, racks).Draw(t, "rack"))}
		n.Closed = rapid.IntRange(0, 7).Draw(t, "closed") == 0
		n.Leaving = rapid.IntRange(0, 7).Draw(t, "leaving") == 0
		if sized {
			n.Total = rapid.Int64Range(1000, 100_000).Draw(t, "total")
			n.Used = rapid.Int64Range(0, n.Total/2).Draw(t, "others'")
		}
		c.nodes = append(c.nodes, n)
	}
	ids := make([]int32, len(c.nodes))
	for i := range ids {
		ids[i] = int32(i)
	}
	for index := range int32(rapid.IntRange(0, 40).Draw(t, "partitions")) {
		p := Partition{Topic: rapid.SampledFrom([]string{"a", "b"}).Draw(t, "topic"), Index: index, Bytes: rapid.Int64Range(0, 5000).Draw(t, "bytes")}
		p.Replicas = rapid.Permutation(ids).Draw(t, "replicas")[:rapid.IntRange(1, min(4, len(ids))).Draw(t, "factor")]
		for _, id := range p.Replicas {
			if sized {
				c.nodes[id].Used += p.Bytes
			}
		}
		c.partitions = append(c.partitions, p)
	}
	return c
}

// after returns the cluster after the plan has been applied.
func (c cluster) after(plan Plan) cluster {
	next := cluster{slices.Clone(c.nodes), slices.Clone(c.partitions)}
	for _, m := range plan.Moves {
		at := slices.IndexFunc(next.partitions, func(p Partition) bool { return p.Topic == m.Topic && p.Index == m.Index })
		next.partitions[at].Replicas = m.To
		for i := range next.nodes {
			if n := &next.nodes[i]; n.Total > 0 {
				bytes := next.partitions[at].Bytes
				if slices.Contains(m.From, n.ID) {
					n.Used -= bytes
				}
				if slices.Contains(m.To, n.ID) {
					n.Used += bytes
				}
			}
		}
	}
	return next
}

// distance returns the cluster's distance from each goal, in order of priority.
func (c cluster) distance() []int64 {
	s := newState(c.nodes, c.partitions, tolerance)
	s.updateBands()
	var leaving, full, shared, disk, count int64
	for _, n := range s.nodes {
		if n.Leaving {
			leaving += n.replicas
		}
		if n.open() {
			full, disk, count = full+n.full.distance(n.Used), disk+n.disk.distance(n.Used), count+n.count.unevenness(n.replicas)
		}
	}
	for _, p := range s.partitions {
		shared += int64(len(p.nodes) - p.racks(-1, nil))
	}
	return []int64{leaving, full, shared, disk, count}
}

func (c cluster) node(id int32) Node { return c.nodes[id] }

func (c cluster) racks(replicas []int32) int {
	var racks []string
	for _, id := range replicas {
		racks = append(racks, c.node(id).Rack)
	}
	slices.Sort(racks)
	return len(slices.Compact(racks))
}

// A plan preserves every partition's replication factor and rack count, adds replicas only to open
// nodes, brings the cluster closer to the goals, and leaves nothing for a second plan.
func TestBalanceImprovesAndConverges(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		c := drawCluster(t)
		plan := Balance(c.nodes, c.partitions, tolerance)
		checkMoves(t, c, plan)
		next := c.after(plan)
		before, after := c.distance(), next.distance()
		if slices.Compare(after, before) > 0 {
			t.Fatalf("the distance grew from %v to %v with moves %v", before, after, plan.Moves)
		}
		if len(plan.Moves) > 0 && after[0] == before[0] && slices.Equal(after, before) && plan.Bytes() > 0 {
			t.Fatalf("%d bytes are copied for nothing: %v", plan.Bytes(), plan.Moves)
		}
		if again := Balance(next.nodes, next.partitions, tolerance); len(again.Moves) > 0 {
			t.Fatalf("after %v, a second plan has moves %v, want none", plan.Moves, again.Moves)
		}
	})
}

// Leaving nodes lose every replica that another node can take, and nothing else is copied.
func TestDrainMovesOnlyReplicasOfLeavingNodes(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		c := drawCluster(t)
		successors := map[int32]int32{0: rapid.Int32Range(0, 7).Draw(t, "successor")}
		plan := Drain(c.nodes, c.partitions, successors)
		checkMoves(t, c, plan)
		for _, m := range plan.Moves {
			for _, id := range without(m.From, m.To) {
				if !c.node(id).Leaving {
					t.Fatalf("%v: node %d is not leaving", m, id)
				}
			}
		}
		next := c.after(plan)
		left := 0
		for _, p := range next.partitions {
			for _, id := range p.Replicas {
				if c.node(id).Leaving {
					left++
				}
			}
		}
		if left != len(plan.Stuck) {
			t.Fatalf("%d replicas remain, but Stuck is %v", left, plan.Stuck)
		}
		if again := Drain(next.nodes, next.partitions, successors); len(again.Moves) > 0 {
			t.Fatalf("after %v, a second plan has moves %v, want none", plan.Moves, again.Moves)
		}
	})
}

func checkMoves(t *rapid.T, c cluster, plan Plan) {
	for _, m := range plan.Moves {
		sorted := slices.Sorted(slices.Values(m.To))
		if len(m.To) != len(m.From) || len(slices.Compact(sorted)) != len(m.To) {
			t.Fatalf("%v changes the replication factor", m)
		}
		for _, id := range m.Added() {
			if n := c.node(id); !n.open() {
				t.Fatalf("%v: node %d is not open", m, id)
			}
		}
		evacuated := slices.ContainsFunc(m.From, func(id int32) bool { return c.node(id).Leaving })
		if c.racks(m.To) < c.racks(m.From) && !evacuated {
			t.Fatalf("move %v leaves the partition on fewer racks", m)
		}
		if evacuated && c.racks(m.To) < c.racks(m.From) {
			for _, n := range c.nodes { // allowed only if no node on another rack could take it
				for _, id := range m.Added() {
					other := append(without(m.To, []int32{id}), n.ID)
					if n.open() && n.Total == 0 && !slices.Contains(m.To, n.ID) && c.racks(other) > c.racks(m.To) && c.racks(other) >= c.racks(m.From) {
						t.Fatalf("%v: on fewer racks than with node %d", m, n.ID)
					}
				}
			}
		}
	}
}

// even returns a cluster whose partitions are spread evenly over its first filled nodes.
func even(nodes, filled, racks, partitions int, total, bytes int64) cluster {
	const factor = 3
	var c cluster
	for id := range nodes {
		c.nodes = append(c.nodes, Node{ID: int32(id), Rack: fmt.Sprint(id % racks), Total: total})
	}
	for i := range partitions {
		p := Partition{Topic: fmt.Sprintf("t%d", i%100), Index: int32(i / 100), Bytes: bytes}
		for r := range factor {
			id := (i + r) % filled
			p.Replicas = append(p.Replicas, int32(id))
			c.nodes[id].Used += bytes
		}
		c.partitions = append(c.partitions, p)
	}
	return c
}

// An empty node gets its share of replicas, and little more than that is copied. If every partition
// is on every rack, it shares only with the nodes of its rack.
func TestNewNodeGetsItsShare(t *testing.T) {
	for _, test := range []struct {
		racks int
		want  [4]int
	}{{4, [4]int{225, 225, 225, 225}}, {3, [4]int{150, 300, 300, 150}}} {
		c := even(4, 3, test.racks, 300, 1<<30, 1<<20)
		plan := Balance(c.nodes, c.partitions, tolerance)
		next := c.after(plan)
		var replicas, leaders [4]int
		for _, p := range next.partitions {
			leaders[p.Replicas[0]]++
			for _, id := range p.Replicas {
				replicas[id]++
			}
		}
		for id, want := range test.want {
			if replicas[id] < want-25 || replicas[id] > want+25 || leaders[id] < 60 {
				t.Errorf("%d racks: replicas %v, want %v; leaders %v", test.racks, replicas, test.want, leaders)
				break
			}
		}
		if plan.Bytes() > int64(test.want[3])<<20 {
			t.Errorf("%d racks: %d bytes are copied", test.racks, plan.Bytes())
		}
		if len(Balance(c.nodes[:3], c.partitions, tolerance).Moves) > 0 {
			t.Error("a balanced cluster has moves, want none")
		}
	}
}

// A disk above the limit sheds about as much as its excess.
func TestFullDiskShedsOnlyItsExcess(t *testing.T) {
	nodes := []Node{{ID: 1, Total: 1000, Used: 950}, {ID: 2, Total: 1000, Used: 780}, {ID: 3, Total: 1000, Used: 700}}
	partitions := []Partition{
		{Topic: "large", Replicas: []int32{1}, Bytes: 600}, {Topic: "small", Replicas: []int32{1}, Bytes: 110}, {Topic: "tiny", Replicas: []int32{1}, Bytes: 5},
		{Topic: "a", Replicas: []int32{2}}, {Topic: "b", Replicas: []int32{2}}, {Topic: "c", Replicas: []int32{3}},
	}
	plan := Balance(nodes, partitions, 0.5)
	if len(plan.Moves) != 1 || plan.Moves[0].Topic != "small" || plan.Moves[0].To[0] != 3 {
		t.Errorf("got moves %v, want only the small partition moved to node 3", plan.Moves)
	}
}

func TestStuckReplicaReportsReason(t *testing.T) {
	nodes := []Node{{ID: 1, Leaving: true}, {ID: 2}, {ID: 3}}
	plan := Drain(nodes, []Partition{{Topic: "t", Replicas: []int32{1, 2, 3}}}, nil)
	if len(plan.Stuck) != 1 || !strings.Contains(plan.Stuck[0].String(), "t-0 needs 3 node(s) for its replicas, and without node 1 there are only 2") {
		t.Errorf("got %v, want one replica stuck for lack of nodes", plan.Stuck)
	}
	nodes[1].Total, nodes[1].Used = 100, 90
	nodes[2].Closed = true
	plan = Drain(nodes, []Partition{{Topic: "t", Replicas: []int32{1}, Bytes: 20}}, nil)
	if len(plan.Stuck) != 1 || !strings.Contains(plan.Stuck[0].String(), "no other node has room") {
		t.Errorf("got %v, want one replica stuck for lack of disk space", plan.Stuck)
	}
}

func TestLimitsBoundConcurrentMoves(t *testing.T) {
	moves := []Move{{Bytes: 50}, {Bytes: 60}, {Bytes: 10}, {Bytes: 10}}
	for _, c := range []struct {
		limits            Limits
		waiting, underWay []Move
		want              int
	}{
		{Limits{10, 1000}, moves, nil, 4},
		{Limits{3, 1000}, moves, nil, 3},
		{Limits{3, 1000}, moves, moves[:2], 1},
		{Limits{10, 100}, moves, nil, 1},
		{Limits{10, 10}, moves, nil, 1}, // a partition is moved in one piece
		{Limits{10, 10}, moves, moves[:1], 0},
		{Limits{10, 10}, nil, nil, 0},
	} {
		if got := c.limits.Room(c.waiting, c.underWay); got != c.want {
			t.Errorf("%+v with %d in progress: %d, want %d", c.limits, len(c.underWay), got, c.want)
		}
	}
}

// BenchmarkNewNodes plans for 10,000 partitions, when three nodes join twelve.
func BenchmarkNewNodes(b *testing.B) {
	c := even(15, 12, 15, 10_000, 1<<40, 1<<28)
	for b.Loop() {
		if len(Balance(c.nodes, c.partitions, tolerance).Moves) == 0 {
			b.Fatal("nothing is moved")
		}
	}
}

// Directories on the same disk count once. If any directory reports no size, the total is unknown.
func TestReadDisks(t *testing.T) {
	dir := func(total, usable int64, cordoned bool, sizes ...int64) (d kmsg.DescribeLogDirsResponseDir) {
		d.TotalBytes, d.UsableBytes, d.IsCordoned = total, usable, cordoned
		topic := kmsg.NewDescribeLogDirsResponseDirTopic()
		topic.Topic = "t"
		for i, size := range sizes {
			p := kmsg.NewDescribeLogDirsResponseDirTopicPartition()
			p.Partition, p.Size = int32(i), size
			topic.Partitions = append(topic.Partitions, p)
		}
		d.Topics = append(d.Topics, topic)
		return d
	}
	resp := kmsg.NewPtrDescribeLogDirsResponse()
	resp.Dirs = append(resp.Dirs, dir(100, 60, true, 7), dir(100, 60, false), dir(50, 50, true))
	d, err := ReadDisks(resp)
	if err != nil || d.Total != 150 || d.Used != 40 || d.Cordoned || d.Replica("t", 0) != 7 || d.Replica("t", 1) != 0 {
		t.Errorf("got %+v, %v; want 40 of 150 bytes used and a replica of 7 bytes", d, err)
	}
	resp.Dirs[1].IsCordoned, resp.Dirs[2].TotalBytes, resp.Dirs[2].UsableBytes = true, -1, -1
	if d, err = ReadDisks(resp); err != nil || d.Total != 0 || !d.Cordoned {
		t.Errorf("got %+v, %v; want an unknown total and cordoned", d, err)
	}
	resp.ErrorCode = kerr.ClusterAuthorizationFailed.Code
	if _, err = ReadDisks(resp); err == nil {
		t.Error("ReadDisks accepted an error response")
	}
}
