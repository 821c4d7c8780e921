package group

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"odradek/broker/base/aging"
)

// checkIndexes compares the state that is derived from the metadata with a computation from scratch.
// The machine's assertions cannot do that, because a broker's image may be ahead of the changes that
// the machine has been notified of.
func checkIndexes(t *rapid.T, m *Machine) {
	for _, g := range m.groups {
		switch {
		case g.consumer != nil:
			checkExpressions(t, m, g.consumer)
			checkHash(t, m, g.consumer.topics, g.consumer.seen, g.consumer.hash)
		case g.share != nil:
			checkHash(t, m, g.share.topics, g.share.seen, g.share.hash)
		case g.streams != nil && g.streams.configured != nil:
			if got, want := sortedKeys(g.streams.topics), sortedTopics(g.streams.topology.Topics()); !slices.Equal(got, want) {
				t.Fatalf("topics of the topology: got %v, want %v", got, want)
			}
			checkHash(t, m, g.streams.topics, g.streams.seen, g.streams.topicsHash)
		}
	}
}

func checkHash(t *rapid.T, m *Machine, topics counts[string], seen uint64, hash int64) {
	if fresh := hashTopics(existingTopics(m.cfg.Image(), sortedKeys(topics))); hash != fresh && !m.changes.affects(seen, topics) {
		t.Fatalf("hash of the topics: got %d, want %d or a pending change", hash, fresh)
	}
}

func checkExpressions(t *rapid.T, m *Machine, c *consumerGroup) {
	for expression, r := range c.regexes {
		if want := newMatcher(context.Background(), m.cfg.Image(), expression).names; c.regexCache.topicsVersion == m.changes.version && !slices.Equal(r.topics, want) {
			t.Fatalf("topics of %s: got %v, want %v", expression, r.topics, want)
		}
	}
}

// TestRegexFollowsTopicsAndPermissions compares a group's resolved expression after each heartbeat
// with the result of matching and authorizing all topics.
func TestRegexFollowsTopicsAndPermissions(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		d := &consumerModel{world: newWorld(), t: t, sizes: map[string]int{}}
		d.times.SessionTimeout = 1000 * time.Hour
		const expression = "a.|.b"
		re, names, denied := regexp.MustCompile("^("+expression+")$"), rapid.StringMatching("[abc]{1,2}"), map[string]bool{}
		toggle := func(t *rapid.T) {
			name := names.Draw(t, "topic")
			denied[name] = !denied[name]
		}
		t.Repeat(map[string]func(*rapid.T){
			"create or delete": func(t *rapid.T) {
				name := names.Draw(t, "topic")
				d.resize(name, 1-d.sizes[name])
			},
			"overflow the change log": func(*rapid.T) { d.machine.TopicsUpdated(make([]string, changeNamesMax+1)) },
			"load a snapshot":         func(*rapid.T) { d.machine.TopicsChanged() },
			"fail over":               func(*rapid.T) { d.reload(compacted(d.log, false)) },
			"change an ACL":           func(t *rapid.T) { toggle(t); d.machine.ACLsChanged() },
			"change a custom authorizer": func(t *rapid.T) {
				toggle(t)
				d.advance(aging.ReauthorizeInterval.Value())
			},
			"heartbeat": func(t *rapid.T) {
				req := d.consumerRequest(params{"id": "m", "regex": expression})
				for scan := new(RegexScan); ; {
					d.perform(scan.Heartbeat(d.machine, caller{d.world, "m"}, Client{}, func(name string) bool { return !denied[name] }, req, d.now))
					if !scan.Pending() {
						break
					}
					name := names.Draw(t, "topic that changes during the scan")
					d.resize(name, 1-d.sizes[name])
					if err := scan.Run(t.Context()); err != nil {
						t.Fatal(err)
					}
				}
				want := slices.DeleteFunc(sortedKeys(d.sizes), func(name string) bool { return denied[name] || !re.MatchString(name) })
				c := d.machine.consumerOf("g")
				if got := c.regexes[expression].topics; !slices.Equal(got, want) {
					t.Fatalf("resolved topics: got %v, want %v", got, want)
				}
				if got := c.target["m"].Count(); got != len(want) {
					t.Fatalf("target: got %s, want one partition of each of %v", formatPartitions(c.target["m"]), want)
				}
			},
		})
	})
}

func TestChangeLogKeepsOnlyRecentBatches(t *testing.T) {
	l := changeLog{version: 1}
	for i := range aging.TopicChangesMax.Value() + 1 {
		l.add([]string{fmt.Sprint(i)})
	}
	if _, complete := l.since(1); complete {
		t.Error("the log reaches back to its first version, want the oldest batch dropped")
	}
	names, complete := l.since(2)
	if !complete {
		t.Fatal("the log does not reach back to its second version")
	}
	if got := slices.Collect(names); len(got) != aging.TopicChangesMax.Value() || got[0] != "1" {
		t.Errorf("got %d names starting with %q, want %d starting with 1", len(got), got[0], aging.TopicChangesMax.Value())
	}
}
