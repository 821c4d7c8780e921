package chaos

import (
	"cmp"
	"fmt"
	"time"
)

// SideClients are clients beside producers, consumers and groups. Each has a habit that is legal and common in production, and that the others
// don't have: it waits for long, leaves something unfinished, or comes back late.
type SideClients struct {
	Waiters     []Waiter     `json:"waiters,omitempty"`
	Transactors []Transactor `json:"transactors,omitempty"`
	Keepers     []Keeper     `json:"keepers,omitempty"`
	Strangers   []Stranger   `json:"strangers,omitempty"`
	Renewers    []Renewer    `json:"renewers,omitempty"`
	Monitors    []Monitor    `json:"monitors,omitempty"`
	// TopicChanges are requests of one client, in the order of time.
	TopicChanges []TopicChange `json:"topic_changes,omitempty"`
}

// A Waiter reads each partition of a topic, and then waits at its end with one long poll after the other. If a record comes late, a wake-up was lost
// or a high watermark stayed behind.
type Waiter struct {
	Topic string   `json:"topic"`
	Wait  Duration `json:"wait"` // of one poll, at most
}

// A Transactor writes records in transactions, and doesn't end all of them: the coordinator has to do that when their time is up.
type Transactor struct {
	Topics     []string `json:"topics"`
	Records    int      `json:"records"`              // in a transaction, at most
	Keys       int      `json:"keys,omitempty"`       // as those of a producer
	Tombstones float64  `json:"tombstones,omitempty"` // likewise
	Pause      Duration `json:"pause"`                // mean time before a transaction
	Aborts     float64  `json:"aborts,omitempty"`     // share of the transactions that it aborts
	Abandons   float64  `json:"abandons,omitempty"`   // share of the transactions during which its process ends
	Away       Duration `json:"away,omitzero"`        // mean time until the next process begins
	// Stalls is the share of the transactions amid which it stands still for longer than their time-out, and then goes on as if nothing had happened.
	Stalls float64 `json:"stalls,omitempty"`
	// Renames is the share of processes with a transactional id of their own: what the one before left open is ended by nobody else.
	Renames float64 `json:"renames,omitempty"`
}

// A Keeper reads partitions that it assigns to itself, and commits its positions to a group without members. It leaves, and continues from there when it
// is back.
type Keeper struct {
	Group   string   `json:"group"`
	Topics  []string `json:"topics"`
	Stay    Duration `json:"stay,omitzero"`     // mean time that it stays; 0 is always
	Away    Duration `json:"away,omitzero"`     // mean time after which it is back
	Deletes float64  `json:"deletes,omitempty"` // share of the leaves after which it deletes the group or its offsets
}

// A Stranger disturbs a classic group: it joins and never asks for its assignment, leaves during the rebalance or drops its connection, or only looks
// at the group.
type Stranger struct {
	Group  string   `json:"group"`
	Topics []string `json:"topics"` // that it subscribes to
	Every  Duration `json:"every"`  // mean time between visits
}

// A Monitor asks for what monitoring tools show, again and again: where partitions begin and end, what groups have committed and who is in them, and open
// transactions. Package sim/check/answers compares what it is told.
type Monitor struct {
	Every Duration `json:"every"` // mean time between two looks
}

// A SideClient is one of them alone, with its name.
type SideClient struct {
	Name string
	Plan SideClients
}

// String describes it in a few words.
func (c SideClient) String() string {
	switch s := c.Plan; {
	case len(s.Waiters) > 0:
		return fmt.Sprintf("%s waits for records of %s, %s at a time", c.Name, s.Waiters[0].Topic, s.Waiters[0].Wait)
	case len(s.Transactors) > 0:
		return fmt.Sprintf("%s writes to %v in transactions, and abandons %g of them", c.Name, s.Transactors[0].Topics, s.Transactors[0].Abandons)
	case len(s.Keepers) > 0:
		return fmt.Sprintf("%s reads %v and commits to group %s", c.Name, s.Keepers[0].Topics, s.Keepers[0].Group)
	case len(s.Strangers) > 0:
		return fmt.Sprintf("%s disturbs group %s", c.Name, s.Strangers[0].Group)
	case len(s.Renewers) > 0:
		return fmt.Sprintf("%s deletes topic %s and creates it anew, every %s on average", c.Name, s.Renewers[0].Topic.Name, s.Renewers[0].Lasts)
	case len(s.Monitors) > 0:
		return fmt.Sprintf("%s looks at offsets, groups and transactions every %s on average", c.Name, s.Monitors[0].Every)
	case len(s.TopicChanges) > 0:
		return fmt.Sprintf("%s changes topics %d times", c.Name, len(s.TopicChanges))
	}
	return c.Name
}

// Each lists all of them.
func (s *SideClients) Each() []SideClient {
	all := alone(nil, "waiter", s.Waiters, func(one []Waiter) SideClients { return SideClients{Waiters: one} })
	all = alone(all, "transactor", s.Transactors, func(one []Transactor) SideClients { return SideClients{Transactors: one} })
	all = alone(all, "keeper", s.Keepers, func(one []Keeper) SideClients { return SideClients{Keepers: one} })
	all = alone(all, "stranger", s.Strangers, func(one []Stranger) SideClients { return SideClients{Strangers: one} })
	all = alone(all, "renewer", s.Renewers, func(one []Renewer) SideClients { return SideClients{Renewers: one} })
	all = alone(all, "monitor", s.Monitors, func(one []Monitor) SideClients { return SideClients{Monitors: one} })
	if len(s.TopicChanges) > 0 {
		all = append(all, SideClient{"topics-operator", SideClients{TopicChanges: s.TopicChanges}})
	}
	return all
}

func alone[T any](all []SideClient, role string, list []T, plan func([]T) SideClients) []SideClient {
	for i := range list {
		all = append(all, SideClient{fmt.Sprintf("%s-%d", role, i+1), plan(list[i : i+1 : i+1])})
	}
	return all
}

// Transacts says whether clients write in transactions, so that what is committed has to be read as well.
func (p *Plan) Transacts() bool { return len(p.Copiers)+len(p.Side.Transactors) > 0 }

func (p *Plan) checkSide() error {
	c, s := &p.Cluster, &p.Side
	return cmp.Or(
		checkEach(c, "side.waiters", s.Waiters, (*Waiter).check), checkEach(c, "side.transactors", s.Transactors, (*Transactor).check),
		checkEach(c, "side.keepers", s.Keepers, (*Keeper).check), checkEach(c, "side.strangers", s.Strangers, (*Stranger).check),
		checkEach(c, "side.renewers", s.Renewers, (*Renewer).check), checkEach(c, "side.monitors", s.Monitors, (*Monitor).check), p.checkTopicChanges(),
	)
}

func (m *Monitor) check(*Cluster) error {
	if m.Every <= 0 || m.Every.D() > runMax {
		return fmt.Errorf("every %s: allowed is more than 0 and at most %s", m.Every, runMax)
	}
	return nil
}

func (w *Waiter) check(c *Cluster) error {
	if w.Wait <= 0 || w.Wait.D() > time.Minute {
		return fmt.Errorf("wait %s: allowed is more than 0 and at most 1m", w.Wait)
	}
	return c.checkTopics([]string{w.Topic})
}

func (t *Transactor) check(c *Cluster) error {
	isShare := func(v float64) bool { return v >= 0 && v <= 1 }
	switch {
	case t.Records < 1 || t.Records > 1000:
		return fmt.Errorf("records %d: allowed are 1 to 1000", t.Records)
	case t.Keys < 0 || t.Keys > keysMax:
		return fmt.Errorf("keys %d: allowed are 0 to %d", t.Keys, keysMax)
	case !isShare(t.Tombstones) || t.Tombstones > 0 && t.Keys == 0:
		return fmt.Errorf("tombstones %v: allowed is a share from 0 to 1, and more than 0 only with keys", t.Tombstones)
	case t.Pause <= 0 || t.Pause.D() > time.Minute || t.Away < 0 || t.Away.D() > runMax:
		return fmt.Errorf("pause %s, away %s: allowed is a pause of more than 0 and at most 1m, and 0 to %s away", t.Pause, t.Away, runMax)
	case !isShare(t.Aborts) || !isShare(t.Abandons) || !isShare(t.Renames) || !isShare(t.Stalls):
		return fmt.Errorf("aborts %v, abandons %v, renames %v, stalls %v: allowed are shares from 0 to 1", t.Aborts, t.Abandons, t.Renames, t.Stalls)
	}
	if err := c.checkTopics(t.Topics); err != nil {
		return err
	}
	return c.checkKeys(t.Topics, t.Keys)
}

// checkKeys refuses records without a key to compacted topics.
func (c *Cluster) checkKeys(topics []string, keys int) error {
	for _, name := range topics {
		if t := c.topic(name); t != nil && c.compacts(*t) && keys == 0 {
			return fmt.Errorf("keys 0: the compacted topic %s takes only records with a key", name)
		}
	}
	return nil
}

func (k *Keeper) check(c *Cluster) error {
	switch {
	case k.Group == "" || len(k.Group) > 100:
		return fmt.Errorf("group %q: allowed are 1 to 100 characters", k.Group)
	case k.Stay < 0 || k.Away < 0 || k.Away.D() > runMax:
		return fmt.Errorf("stay %s, away %s: allowed are 0 and above, and %s away at most", k.Stay, k.Away, runMax)
	case !(k.Deletes >= 0 && k.Deletes <= 1):
		return fmt.Errorf("deletes %v: allowed is a share from 0 to 1", k.Deletes)
	}
	return c.checkTopics(k.Topics)
}

func (s *Stranger) check(c *Cluster) error {
	switch {
	case s.Group == "" || len(s.Group) > 100:
		return fmt.Errorf("group %q: allowed are 1 to 100 characters", s.Group)
	case s.Every <= 0 || s.Every.D() > runMax:
		return fmt.Errorf("every %s: allowed is more than 0 and at most %s", s.Every, runMax)
	}
	return c.checkTopics(s.Topics)
}

// foreign gives the names of topics and groups a prefix. It leaves out strangers, since the cluster decides how long it takes to notice that one is gone, and
// changes, which are for the plan's own settings.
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
	for _, k := range s.Keepers {
		k.Group, k.Topics = prefix+k.Group, renamed(k.Topics)
		out.Keepers = append(out.Keepers, k)
	}
	return out
}
