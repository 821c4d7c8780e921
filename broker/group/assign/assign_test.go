package assign

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"pgregory.net/rapid"

	_ "odradek/broker/base/steady"
	"odradek/broker/metadata"
)

func id(i int) metadata.UUID { return metadata.UUID{byte(i >> 8), byte(i), 1} }

// group generates random members and topics. The members' previous assignments may or may not come
// from the assignor.
func group(t *rapid.T, assignor Assignor) ([]Member, []Topic) {
	topics := make([]Topic, rapid.IntRange(0, 5).Draw(t, "topics"))
	for i := range topics {
		topics[i] = Topic{id(i), rapid.IntRange(0, 9).Draw(t, "partitions")}
	}
	members := make([]Member, rapid.IntRange(1, 6).Draw(t, "members"))
	alike := rapid.Bool().Draw(t, "alike")
	for i := range members {
		members[i] = Member{ID: fmt.Sprint("m", i), Owned: Partitions{}}
		if rapid.IntRange(0, 3).Draw(t, "static") == 0 {
			members[i].Instance = fmt.Sprint("i", 9-i)
		}
		for _, topic := range topics {
			if alike || rapid.Bool().Draw(t, "subscribes") {
				members[i].Topics = append(members[i].Topics, topic.ID)
			}
		}
	}
	if rapid.Bool().Draw(t, "assigned before") {
		some := members[:rapid.IntRange(1, len(members)).Draw(t, "before")]
		for i, owned := range assignor(some, topics) {
			members[i].Owned = owned
		}
	}
	return members, topics
}

func load(p Partitions) int { return p.Count() }

// checkOwners checks that every subscribed partition is assigned exactly once, to a subscriber, and
// that the lists are sorted.
func checkOwners(t *rapid.T, members []Member, topics []Topic, assigned []Partitions) {
	for m, p := range assigned {
		for topic, list := range p {
			if !slices.Contains(members[m].Topics, topic) {
				t.Fatalf("%s got partitions of a topic that it does not subscribe to", members[m].ID)
			}
			if len(list) == 0 || !slices.IsSorted(list) {
				t.Fatalf("%s got partitions %v, want a sorted, non-empty list", members[m].ID, list)
			}
		}
	}
	for _, topic := range topics {
		subscribed := slices.ContainsFunc(members, func(m Member) bool { return slices.Contains(m.Topics, topic.ID) })
		for p := range topic.Partitions {
			times := 0
			for _, a := range assigned {
				if a.Has(topic.ID, int32(p)) {
					times++
				}
			}
			if subscribed && times != 1 || !subscribed && times != 0 {
				t.Fatalf("partition %d of topic %v was assigned %d times", p, topic.ID, times)
			}
		}
	}
}

func TestUniform(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		members, topics := group(t, Uniform)
		assigned := Uniform(members, topics)
		checkOwners(t, members, topics, assigned)
		for rich, p := range assigned {
			for poor, q := range assigned {
				for topic := range p {
					if slices.Contains(members[poor].Topics, topic) && load(p) > load(q)+1 {
						t.Fatalf("unbalanced: %s has %d partitions, and %s has %d but could take one of them", members[rich].ID, load(p), members[poor].ID, load(q))
					}
				}
			}
		}
		for i := range members {
			members[i].Owned = assigned[i]
		}
		for i, again := range Uniform(members, topics) {
			if !again.Equal(assigned[i]) {
				t.Fatalf("reassigning an unchanged group gave %s %v, want %v", members[i].ID, again, assigned[i])
			}
		}
	})
}

// TestUniformMovesFewestPartitions checks that a group with identical subscriptions is balanced
// with the minimum number of moves.
func TestUniformMovesFewestPartitions(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		topics := []Topic{{id(1), rapid.IntRange(0, 20).Draw(t, "partitions")}, {id(2), rapid.IntRange(0, 20).Draw(t, "more partitions")}}
		members := make([]Member, rapid.IntRange(1, 8).Draw(t, "members"))
		for i := range members {
			members[i] = Member{ID: fmt.Sprint("m", i), Topics: []metadata.UUID{id(1), id(2)}, Owned: Partitions{}}
		}
		for _, topic := range topics {
			for p := range topic.Partitions {
				if owner := rapid.IntRange(-1, len(members)-1).Draw(t, "owner"); owner >= 0 {
					members[owner].Owned.Add(topic.ID, int32(p))
				}
			}
		}
		total := topics[0].Partitions + topics[1].Partitions
		least, extra := total/len(members), total%len(members)
		loads := make([]int, len(members))
		for i, m := range members {
			loads[i] = m.Owned.Count()
		}
		slices.SortFunc(loads, func(a, b int) int { return b - a })
		// must counts the partitions above each member's quota. The members that own the most get
		// the largest quotas.
		must := 0
		for i, n := range loads {
			share := least
			if i < extra {
				share++
			}
			must += max(n-share, 0)
		}
		moved := 0
		for i, p := range Uniform(members, topics) {
			_, taken := members[i].Owned.Split(p)
			moved += taken.Count()
		}
		if moved != must {
			t.Fatalf("%d partitions moved, want %d", moved, must)
		}
	})
}

func TestRange(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		members, topics := group(t, Range)
		assigned := Range(members, topics)
		checkOwners(t, members, topics, assigned)
		for _, topic := range topics {
			for m, p := range assigned {
				list := p[topic.ID]
				if len(list) > 0 && int(list[len(list)-1]-list[0]) != len(list)-1 {
					t.Fatalf("%s has %v, want a contiguous range", members[m].ID, list)
				}
				for other, q := range assigned {
					if slices.Contains(members[other].Topics, topic.ID) && len(list) > len(q[topic.ID])+1 {
						t.Fatalf("unbalanced: %s has %v, and %s has %v", members[m].ID, list, members[other].ID, q[topic.ID])
					}
				}
			}
		}
	})
}

func TestRangeOrdersMembersByInstanceID(t *testing.T) {
	topics := []Topic{{id(1), 4}, {id(2), 4}}
	both := []metadata.UUID{id(1), id(2)}
	got := Range([]Member{{ID: "a", Topics: both}, {ID: "b", Instance: "z", Topics: both}, {ID: "c", Instance: "y", Topics: both}}, topics)
	for i, want := range [][]int32{{3}, {2}, {0, 1}} {
		for _, topic := range both {
			if !slices.Equal(got[i][topic], want) {
				t.Errorf("member %d has %v, want %v", i, got[i][topic], want)
			}
		}
	}
}

func TestSimple(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		members, topics := group(t, Simple)
		assigned := Simple(members, topics)
		for _, topic := range topics {
			var subscribed []int
			for m := range members {
				if slices.Contains(members[m].Topics, topic.ID) {
					subscribed = append(subscribed, m)
				} else if len(assigned[m][topic.ID]) > 0 {
					t.Fatalf("%s got partitions of a topic that it does not subscribe to", members[m].ID)
				}
			}
			shared := map[int32]int{}
			for _, m := range subscribed {
				if topic.Partitions > 0 && len(assigned[m][topic.ID]) == 0 {
					t.Fatalf("%s got no partition of a subscribed topic", members[m].ID)
				}
				for _, p := range assigned[m][topic.ID] {
					shared[p]++
				}
			}
			if len(subscribed) > 0 && len(shared) != topic.Partitions {
				t.Fatalf("%d of %d partitions have a member, want all", len(shared), topic.Partitions)
			}
			if counts := slices.Sorted(maps.Values(shared)); len(counts) > 0 && counts[len(counts)-1] > counts[0]+1 {
				t.Fatalf("members per partition = %v, want a difference of at most 1", counts)
			}
		}
	})
}

// benchmarkMembers returns 100 members that subscribe to 100 topics with 100 partitions each.
func benchmarkMembers() ([]Member, []Topic) {
	topics := make([]Topic, 100)
	all := make([]metadata.UUID, len(topics))
	for i := range topics {
		topics[i] = Topic{id(i), 100}
		all[i] = topics[i].ID
	}
	members := make([]Member, 100)
	for i := range members {
		members[i] = Member{ID: fmt.Sprintf("member-%03d", i), Topics: all}
	}
	return members, topics
}

func BenchmarkFirstAssignment(b *testing.B) {
	members, topics := benchmarkMembers()
	for name, assignor := range map[string]Assignor{"uniform": Uniform, "range": Range, "simple": Simple} {
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				assignor(members, topics)
			}
		})
	}
}

// BenchmarkMemberJoins measures the reassignment after one member joins.
func BenchmarkMemberJoins(b *testing.B) {
	members, topics := benchmarkMembers()
	for i, owned := range Uniform(members[1:], topics) {
		members[i+1].Owned = owned
	}
	b.ReportAllocs()
	for b.Loop() {
		Uniform(members, topics)
	}
}
