package chaos

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// SideClients are the clients other than producers, consumers and groups. Each has a behaviour that
// is legal and common in production, but that the main clients lack, such as waiting for a long
// time, leaving work unfinished, or returning late.
type SideClients struct {
	Waiters     []Waiter     `json:"waiters,omitempty"`
	Transactors []Transactor `json:"transactors,omitempty"`
	Keepers     []Keeper     `json:"keepers,omitempty"`
	Strangers   []Stranger   `json:"strangers,omitempty"`
	Renewers    []Renewer    `json:"renewers,omitempty"`
	Monitors    []Monitor    `json:"monitors,omitempty"`
	Canaries    []Canary     `json:"canaries,omitempty"`
	Idlers      []Idler      `json:"idlers,omitempty"`
	// TopicChanges are the requests of a single client, in chronological order.
	TopicChanges []TopicChange `json:"topic_changes,omitempty"`
}

// A Waiter reads each partition of a topic to its end, and then long-polls it. A record that
// arrives late reveals a lost wake-up or a stuck high watermark.
type Waiter struct {
	Topic string   `json:"topic"`
	Wait  Duration `json:"wait"` // maximum wait per poll
}

// A Transactor writes records in transactions and abandons some of them, which the coordinator must
// abort when they time out.
type Transactor struct {
	Topics     []string `json:"topics"`
	Records    int      `json:"records"`              // maximum per transaction
	Keys       int      `json:"keys,omitempty"`       // as in Producer
	Tombstones float64  `json:"tombstones,omitempty"` // as in Producer
	Pause      Duration `json:"pause"`                // mean time before a transaction
	Aborts     float64  `json:"aborts,omitempty"`     // fraction of transactions that are aborted
	Abandons   float64  `json:"abandons,omitempty"`   // fraction of transactions during which the process exits
	Away       Duration `json:"away,omitzero"`        // mean time until the next process starts
	// Stalls is the fraction of transactions in which the process pauses past the transaction
	// timeout, and then continues unaware.
	Stalls float64 `json:"stalls,omitempty"`
	// Renames is the fraction of restarts after which the process uses a new transactional ID. No
	// producer then aborts the transaction that the previous process left open.
	Renames float64 `json:"renames,omitempty"`
	// LateEnds is the fraction of EndTxn requests that are delayed until the middle of the next
	// transaction. The client retries them on another connection.
	LateEnds float64 `json:"late_ends,omitempty"`
	// EarlyAborts is the fraction of transactions that are aborted while their records are in flight,
	// after which the process exits. It applies to the profiles with transaction version 1.
	EarlyAborts float64 `json:"early_aborts,omitempty"`
	Profile     Profile `json:"profile,omitempty"`
}

// A Keeper reads manually assigned partitions and commits its positions to a group without members.
// After each absence, it resumes from the committed offsets.
type Keeper struct {
	Group   string   `json:"group"`
	Topics  []string `json:"topics"`
	Stay    Duration `json:"stay,omitzero"`     // mean time until it leaves; 0 for never
	Away    Duration `json:"away,omitzero"`     // mean time until it returns
	Deletes float64  `json:"deletes,omitempty"` // fraction of departures that delete the group or its offsets
}

// A Stranger disrupts a classic group. It joins without requesting its assignment, leaves or
// disconnects during the rebalance, or only describes the group.
type Stranger struct {
	Group  string   `json:"group"`
	Topics []string `json:"topics"` // its subscription
	Every  Duration `json:"every"`  // mean time between visits
}

// A Monitor repeatedly requests what monitoring tools show: start and end offsets, committed
// offsets, group members and open transactions. Package sim/check/answers verifies the responses.
type Monitor struct {
	Every Duration `json:"every"` // mean time between polls
}

// A Canary writes to every partition of its topics, both with acks=1 and with acks=all. Unlike a
// Producer, it does not avoid a partition that is unavailable, and is not held up by one.
type Canary struct {
	Topics []string `json:"topics"`
	Every  Duration `json:"every"` // time from an acknowledgement to the partition's next record
	// OnlyAcksAll omits the writes with acks=1, which keep a leader from being fenced before its session expires.
	OnlyAcksAll bool `json:"only_acks_all,omitempty"`
}

// A SideClient is a single side client with its name.
type SideClient struct {
	Name string
	Plan SideClients
}

// String describes the client in one line.
func (c SideClient) String() string {
	switch s := c.Plan; {
	case len(s.Waiters) > 0:
		return fmt.Sprintf("%s long-polls %s, for %s at a time", c.Name, s.Waiters[0].Topic, s.Waiters[0].Wait)
	case len(s.Transactors) > 0:
		return fmt.Sprintf("%s writes to %v in transactions, and abandons %g of them", c.Name, s.Transactors[0].Topics, s.Transactors[0].Abandons)
	case len(s.Keepers) > 0:
		return fmt.Sprintf("%s reads %v and commits to group %s", c.Name, s.Keepers[0].Topics, s.Keepers[0].Group)
	case len(s.Strangers) > 0:
		return fmt.Sprintf("%s disrupts group %s", c.Name, s.Strangers[0].Group)
	case len(s.Renewers) > 0 && s.Renewers[0].RestoresAfter > 0:
		return fmt.Sprintf("%s deletes topic %s, and restores it after %s on average", c.Name, s.Renewers[0].Topic.Name, s.Renewers[0].RestoresAfter)
	case len(s.Renewers) > 0:
		return fmt.Sprintf("%s deletes and re-creates topic %s, every %s on average", c.Name, s.Renewers[0].Topic.Name, s.Renewers[0].Lasts)
	case len(s.Monitors) > 0:
		return fmt.Sprintf("%s polls offsets, groups and transactions every %s on average", c.Name, s.Monitors[0].Every)
	case len(s.Canaries) > 0:
		return fmt.Sprintf("%s writes to each partition of %v every %s", c.Name, s.Canaries[0].Topics, s.Canaries[0].Every)
	case len(s.Idlers) > 0:
		return fmt.Sprintf("%s uses and abandons offsets of %v and a transactional ID", c.Name, s.Idlers[0].Topics)
	case len(s.TopicChanges) > 0:
		return fmt.Sprintf("%s changes topics %d times", c.Name, len(s.TopicChanges))
	}
	return c.Name
}

// Each returns the side clients individually.
func (s *SideClients) Each() []SideClient {
	all := appendEach(nil, "waiter", s.Waiters, func(one []Waiter) SideClients { return SideClients{Waiters: one} })
	all = appendEach(all, "transactor", s.Transactors, func(one []Transactor) SideClients { return SideClients{Transactors: one} })
	all = appendEach(all, "keeper", s.Keepers, func(one []Keeper) SideClients { return SideClients{Keepers: one} })
	all = appendEach(all, "stranger", s.Strangers, func(one []Stranger) SideClients { return SideClients{Strangers: one} })
	all = appendEach(all, "renewer", s.Renewers, func(one []Renewer) SideClients { return SideClients{Renewers: one} })
	all = appendEach(all, "monitor", s.Monitors, func(one []Monitor) SideClients { return SideClients{Monitors: one} })
	all = appendEach(all, "canary", s.Canaries, func(one []Canary) SideClients { return SideClients{Canaries: one} })
	all = appendEach(all, "idler", s.Idlers, func(one []Idler) SideClients { return SideClients{Idlers: one} })
	if len(s.TopicChanges) > 0 {
		all = append(all, SideClient{"topics-operator", SideClients{TopicChanges: s.TopicChanges}})
	}
	return all
}

func appendEach[T any](all []SideClient, role string, list []T, plan func([]T) SideClients) []SideClient {
	for i := range list {
		all = append(all, SideClient{fmt.Sprintf("%s-%d", role, i+1), plan(list[i : i+1 : i+1])})
	}
	return all
}

// Transacts reports whether any client uses transactions, so that the final read must also use
// read_committed.
func (p *Plan) Transacts() bool { return len(p.Copiers)+len(p.Side.Transactors) > 0 }

func (p *Plan) checkSide() error {
	c, s := &p.Cluster, &p.Side
	return cmp.Or(
		checkEach(c, "side.waiters", s.Waiters, (*Waiter).check), checkEach(c, "side.transactors", s.Transactors, (*Transactor).check),
		checkEach(c, "side.keepers", s.Keepers, (*Keeper).check), checkEach(c, "side.strangers", s.Strangers, (*Stranger).check),
		checkEach(c, "side.renewers", s.Renewers, (*Renewer).check), checkEach(c, "side.monitors", s.Monitors, (*Monitor).check), p.checkTopicChanges(),
		checkEach(c, "side.canaries", s.Canaries, (*Canary).check), checkEach(c, "side.idlers", s.Idlers, (*Idler).check), p.checkUndo(),
	)
}

func (m *Monitor) check(*Cluster) error {
	if m.Every <= 0 || m.Every.D() > runMax {
		return fmt.Errorf("every must be greater than 0 and at most %s, got %s", runMax, m.Every)
	}
	return nil
}

func (n *Canary) check(c *Cluster) error {
	if n.Every <= 0 || n.Every.D() > time.Second {
		return fmt.Errorf("every must be greater than 0 and at most 1s, got %s", n.Every)
	}
	return c.checkTopics(n.Topics)
}

func (w *Waiter) check(c *Cluster) error {
	if w.Wait <= 0 || w.Wait.D() > time.Minute {
		return fmt.Errorf("wait must be greater than 0 and at most 1m, got %s", w.Wait)
	}
	return c.checkTopics([]string{w.Topic})
}

func (t *Transactor) check(c *Cluster) error {
	isShare := func(v float64) bool { return v >= 0 && v <= 1 }
	switch {
	case t.Records < 1 || t.Records > 1000:
		return fmt.Errorf("records must be between 1 and 1000, got %d", t.Records)
	case t.Keys < 0 || t.Keys > keysMax:
		return fmt.Errorf("keys must be between 0 and %d, got %d", keysMax, t.Keys)
	case !isShare(t.Tombstones) || t.Tombstones > 0 && t.Keys == 0:
		return fmt.Errorf("tombstones must be between 0 and 1, and 0 if keys is 0, got %v", t.Tombstones)
	case t.Pause <= 0 || t.Pause.D() > time.Minute || t.Away < 0 || t.Away.D() > runMax:
		return fmt.Errorf("pause must be greater than 0 and at most 1m, and away between 0 and %s, got %s and %s", runMax, t.Pause, t.Away)
	case !isShare(t.Aborts) || !isShare(t.Abandons) || !isShare(t.Renames) || !isShare(t.Stalls):
		return fmt.Errorf("aborts, abandons, renames and stalls must be between 0 and 1, got %v, %v, %v and %v", t.Aborts, t.Abandons, t.Renames, t.Stalls)
	case !isShare(t.LateEnds):
		return fmt.Errorf("late_ends must be between 0 and 1, got %v", t.LateEnds)
	case !isShare(t.EarlyAborts):
		return fmt.Errorf("early_aborts must be between 0 and 1, got %v", t.EarlyAborts)
	}
	if err := t.Profile.check(""); err != nil {
		return err
	}
	if err := c.checkTopics(t.Topics); err != nil {
		return err
	}
	return c.checkKeys(t.Topics, t.Keys)
}

// checkKeys rejects a producer that sends records without keys to a compacted topic.
func (c *Cluster) checkKeys(topics []string, keys int) error {
	for _, name := range topics {
		if t := c.topic(name); t != nil && c.compacts(*t) && keys == 0 {
			return fmt.Errorf("keys must be greater than 0, because the compacted topic %s rejects records without a key", name)
		}
	}
	return nil
}

func (k *Keeper) check(c *Cluster) error {
	switch {
	case k.Group == "" || len(k.Group) > 100:
		return fmt.Errorf("group must be between 1 and 100 characters long, got %q", k.Group)
	case k.Stay < 0 || k.Away < 0 || k.Away.D() > runMax:
		return fmt.Errorf("stay and away must not be negative, and away must be at most %s, got %s and %s", runMax, k.Stay, k.Away)
	case !(k.Deletes >= 0 && k.Deletes <= 1):
		return fmt.Errorf("deletes must be between 0 and 1, got %v", k.Deletes)
	}
	return c.checkTopics(k.Topics)
}

func (s *Stranger) check(c *Cluster) error {
	switch {
	case s.Group == "" || len(s.Group) > 100:
		return fmt.Errorf("group must be between 1 and 100 characters long, got %q", s.Group)
	case s.Every <= 0 || s.Every.D() > runMax:
		return fmt.Errorf("every must be greater than 0 and at most %s, got %s", runMax, s.Every)
	}
	return c.checkTopics(s.Topics)
}

// foreign adapts the side clients to an external cluster by prefixing topic and group names. It
// drops the Strangers, because the time to detect their departure depends on that cluster's
// settings. It drops the TopicChanges, because they assume the plan's own settings.
func (s SideClients) foreign(prefix string) SideClients {
	out := SideClients{Monitors: s.Monitors}
	renamed := func(names []string) (all []string) {
		for _, name := range names {
			all = append(all, prefix+name)
		}
		return all
	}
	for _, w := range s.Waiters {
		w.Topic = prefix + w.Topic
		out.Waiters = append(out.Waiters, w)
	}
	for _, t := range s.Transactors {
		t.Topics = renamed(t.Topics)
		out.Transactors = append(out.Transactors, t)
	}
	for _, c := range s.Canaries {
		c.Topics = renamed(c.Topics)
		out.Canaries = append(out.Canaries, c)
	}
	for _, k := range s.Keepers {
		k.Group, k.Topics = prefix+k.Group, renamed(k.Topics)
		out.Keepers = append(out.Keepers, k)
	}
	return out
}

// A Renewer repeatedly creates a topic, writes to it, reads it, deletes it, and re-creates it under
// the same name. It keeps the same producer and consumer throughout. The topic is not one of
// Cluster.Topics.
type Renewer struct {
	Topic Topic    `json:"topic"`
	Lasts Duration `json:"lasts"` // mean time for which it writes before deleting the topic
	// RestoresAfter, if set, is the mean time after which it restores the deleted topic, instead of
	// creating another.
	RestoresAfter Duration `json:"restores_after,omitzero"`
	// Replaces makes it create and use a newer topic after the first deletion, which the restored one
	// then replaces. It needs RestoresAfter.
	Replaces bool `json:"replaces,omitempty"`
	// Appends makes it replace the topic only once, and append the newer topic's records to it while a
	// producer keeps running. It needs Replaces.
	Appends bool `json:"appends,omitempty"`
}

// RenewalsMax is the maximum number of times that a renewer creates its topic.
const RenewalsMax = 20

// Renewed returns the name under which the history records the nth incarnation of a topic, counted
// from 1. Each incarnation is a separate topic.
func Renewed(topic string, nth int) string { return fmt.Sprintf("%s.%d", topic, nth) }

func (r *Renewer) check(c *Cluster) error {
	switch {
	case r.Lasts <= 0 || r.Lasts.D() > time.Hour:
		return fmt.Errorf("lasts must be greater than 0 and at most 1h, got %s", r.Lasts)
	case r.RestoresAfter < 0 || r.RestoresAfter.D() > time.Minute:
		return fmt.Errorf("restores_after must be between 0 and 1m, got %s", r.RestoresAfter)
	case r.Replaces && r.RestoresAfter == 0:
		return fmt.Errorf("replaces needs restores_after, got %s", r.RestoresAfter)
	case r.Appends && !r.Replaces:
		return fmt.Errorf("appends needs replaces, got %t", r.Replaces)
	case c.topic(r.Topic.Name) != nil:
		return fmt.Errorf("topic %q already exists in cluster.topics", r.Topic.Name)
	case r.Topic.FirstOffset != 0:
		return fmt.Errorf("topic %q cannot have first_offset", r.Topic.Name)
	case c.compacts(r.Topic):
		return fmt.Errorf("topic %q cannot be compacted, because its records have no keys", r.Topic.Name)
	}
	return c.checkTopic(r.Topic)
}

// allTopics returns the topics of the cluster and the app, and every incarnation of the renewers'
// topics.
func (p *Plan) allTopics() []Topic {
	all := slices.Concat(p.ClusterWithAppTopics().Topics, p.Activity.incarnations())
	for _, r := range p.Side.Renewers {
		for nth := range RenewalsMax {
			t := r.Topic
			t.Name = Renewed(t.Name, nth+1)
			all = append(all, t)
		}
	}
	return all
}
