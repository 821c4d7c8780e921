package chaos

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// An Activity is a list of operations on a few shared names. Any step may use any topic, group or
// transactional ID, whatever else is happening to it, so a step is only an attempt: the cluster may
// reject it. After the faults, every name must be usable again.
//
// The history has a separate topic for each incarnation of a shared topic, named by [Renewed]. Any subset
// of the steps is a valid activity.
type Activity struct {
	// Topics are created before the first step. They are not among Cluster.Topics.
	Topics []Topic        `json:"topics"`
	Steps  []ActivityStep `json:"steps"`
}

// An Action is what a step does.
type Action string

// The actions of clients, which run for the step's duration.
const (
	ActProduce  Action = "produce"  // an idempotent producer of Topics
	ActTransact Action = "transact" // the same in transactions, with the transactional ID in ID
	ActConsume  Action = "consume"  // a consumer of Topics without a group
	ActJoin     Action = "join"     // a member of Group with Protocol, which is static if it has an ID
	ActShare    Action = "share"    // a member of the share group Group
)

// The actions of an operator. They concern the first of Topics, and some only its Partition. Those that
// move or elect replicas may also name a topic of the cluster or of its coordinators.
const (
	ActRecreate      Action = "recreate"       // deletes the topic, and creates it with Config after the duration
	ActUndo          Action = "undo"           // deletes the topic, and restores it after the duration
	ActReplace       Action = "replace"        // deletes and creates the topic, and replaces it with the deleted one after the duration
	ActAddPartition  Action = "add-partition"  // adds partitions, so that there are Partition+2
	ActConfigure     Action = "configure"      // changes the settings in Config
	ActDeleteRecords Action = "delete-records" // deletes all but the last Count records
	ActReassign      Action = "reassign"       // moves the partition to Nodes, and cancels that after the duration, if any
	ActMove          Action = "move"           // moves the replica on the first of Nodes to the log directory number Count
	ActElect         Action = "elect"          // elects the preferred leader
	ActDrain         Action = "drain"          // drains the first of Nodes, and undrains it after the duration
	ActMaintain      Action = "maintain"       // puts the first of Nodes into maintenance for the duration
	ActResetOffset   Action = "reset-offset"   // commits the offset Count for Group, without being a member
	ActDeleteOffset  Action = "delete-offset"  // deletes the offset of Group
	ActDeleteGroup   Action = "delete-group"   // deletes Group
)

// An ActivityStep is one operation of an activity. Its action determines which other fields apply.
type ActivityStep struct {
	At        Duration          `json:"at"`
	Do        Action            `json:"do"`
	For       Duration          `json:"for,omitzero"`
	Topics    []string          `json:"topics"`
	Partition int               `json:"partition,omitempty"`
	Group     string            `json:"group,omitempty"`
	ID        string            `json:"id,omitempty"`
	Nodes     []int             `json:"nodes,omitempty"`
	Count     int               `json:"count,omitempty"`
	Config    map[string]string `json:"config,omitempty"`
	// The following fields are for clients.
	Profile   Profile  `json:"profile,omitempty"`
	Protocol  string   `json:"protocol,omitempty"`  // as in Group
	Pause     Duration `json:"pause,omitzero"`      // mean time between its operations
	Committed bool     `json:"committed,omitempty"` // it reads with read_committed
	Vanishes  bool     `json:"vanishes,omitempty"`  // it ends like a crashed process
}

// stepsMax is the maximum number of steps in an activity.
const stepsMax = 10_000

// stepSettings lists the keys that steps may change, with the values that generators choose from.
var stepSettings = []struct {
	key    string
	values []string
}{
	{"cleanup.policy", []string{"delete", "compact", "compact", "compact,delete"}},
	{"retention.ms", []string{"2000", "-1", "-1"}},
	{"retention.bytes", []string{"4096", "-1", "-1"}},
	{"delete.retention.ms", []string{"1000", "3000", "600000"}},
	{"min.cleanable.dirty.ratio", []string{"0.01", "0.5"}},
	{"internal.segment.bytes", []string{"2048", "4096", "65536"}},
	{"segment.ms", []string{"500", "3000", "600000"}},
	{"index.interval.bytes", []string{"128", "4096"}},
	{"compression.type", []string{"producer", "lz4"}},
	{"min.insync.replicas", []string{"2", "3"}},
	{"max.message.bytes", []string{"300", "1048588", "1048588"}},
	{localAgeKey, []string{"1", "1500", "-2"}},
	{localBytesKey, []string{"2048", "-2"}},
	{"message.timestamp.type", []string{"CreateTime", "LogAppendTime"}},
}

// Has reports whether a step has the action. a may be nil.
func (a *Activity) Has(do Action) bool {
	return a != nil && slices.ContainsFunc(a.Steps, func(s ActivityStep) bool { return s.Do == do })
}

// movesReplicas reports whether a step may move a replica to another node. a may be nil.
func (a *Activity) movesReplicas() bool { return a.Has(ActReassign) || a.Has(ActDrain) }

// restores reports whether a step restores a deleted topic. a may be nil.
func (a *Activity) restores() bool { return a.Has(ActUndo) || a.Has(ActReplace) }

// Renewals returns how often steps create a new topic with a name. a may be nil.
func (a *Activity) Renewals(topic string) int {
	return len(a.stepsOn(ActRecreate, topic)) + len(a.stepsOn(ActReplace, topic))
}

// MayRemove reports whether a partition may exist in one incarnation of a topic, and not in the next. a may be nil.
func (a *Activity) MayRemove(topic string, partition int) bool {
	return a.Renewals(topic) > 0 && partition >= a.topic(topic).Partitions
}

// stepsOn returns an operator's steps with an action on a topic. a may be nil.
func (a *Activity) stepsOn(do Action, topic string) (steps []ActivityStep) {
	if a == nil {
		return nil
	}
	for i := range a.Steps {
		if s := &a.Steps[i]; s.Do == do && s.Topics[0] == topic {
			steps = append(steps, *s)
		}
	}
	return steps
}

// topic returns the shared topic with a name, or nil. a may be nil.
func (a *Activity) topic(name string) *Topic {
	if a == nil {
		return nil
	}
	return (&Cluster{Topics: a.Topics}).topic(name)
}

// versions returns a shared topic as it is at the start, and with the settings of each step. a may be nil.
func (a *Activity) versions(name string) []Topic {
	first := a.topic(name)
	if first == nil {
		return nil
	}
	all := []Topic{*first}
	for _, s := range a.Steps {
		if s.Topics[0] == name && s.Config != nil {
			t := *first
			t.Config = maps.Clone(t.Config)
			maps.Copy(t.Config, s.Config)
			all = append(all, t)
		}
	}
	return all
}

// incarnations returns the topics that the history may have. Requests can be delayed or repeated, so
// each has the most aggressive cleanup that any step sets for its name.
func (a *Activity) incarnations() (all []Topic) {
	if a == nil {
		return nil
	}
	for _, t := range a.Topics {
		name := t.Name
		t.Config = maps.Clone(t.Config)
		for _, s := range a.Steps {
			for key, value := range s.Config {
				if s.Topics[0] == name {
					t.Config[key] = moreAggressive(key, t.Config[key], value)
				}
			}
		}
		for nth := range a.Renewals(name) + 2 { // Number 0 stands for an unknown incarnation.
			t.Name = Renewed(name, nth)
			all = append(all, t)
		}
	}
	return all
}

// moreAggressive returns a value of a topic setting that removes the records of both a and b.
func moreAggressive(key, a, b string) string {
	if key == "cleanup.policy" {
		return a + "," + b
	}
	x, _ := strconv.Atoi(a) // The other settings of cleanup are numbers, and -1 is no limit.
	if y, _ := strconv.Atoi(b); y >= 0 && (x < 0 || y < x) {
		return b
	}
	return a
}

func (a *Activity) check(p *Plan) error {
	if a == nil {
		return nil
	}
	if len(a.Steps) > stepsMax {
		return fmt.Errorf("activity: too many steps: got %d, the maximum is %d", len(a.Steps), stepsMax)
	}
	for i, t := range a.Topics {
		if err := p.Cluster.checkTopic(t); err != nil {
			return fmt.Errorf("activity.topics[%d]: %w", i, err)
		}
		if p.Cluster.HasTopic(t.Name) || a.topic(t.Name) != &a.Topics[i] {
			return fmt.Errorf("activity.topics[%d]: duplicate topic name %q", i, t.Name)
		}
	}
	specs := actionSpecs()
	for i := range a.Steps {
		if err := a.checkStep(p, specs, &a.Steps[i]); err != nil {
			return fmt.Errorf("activity.steps[%d]: %w", i, err)
		}
	}
	return nil
}

func (a *Activity) checkStep(p *Plan, specs []actionSpec, s *ActivityStep) error {
	i := slices.IndexFunc(specs, func(row actionSpec) bool { return row.name == s.Do })
	switch {
	case i < 0:
		var names []string
		for _, row := range specs {
			names = append(names, string(row.name))
		}
		return fmt.Errorf("do must be one of %s, got %q", strings.Join(names, ", "), s.Do)
	case s.At < p.Phases.Calm || s.For < 0 || s.For > p.Phases.FaultsEnd()-s.At:
		return fmt.Errorf("the step must be within the fault phase, from %s to %s, got %s for %s", p.Phases.Calm, p.Phases.FaultsEnd(), s.At, s.For)
	case len(s.Topics) == 0:
		return errors.New("topics must not be empty")
	case s.Partition < 0 || s.Count < 0 || s.Pause < 0:
		return errors.New("partition, count and pause must not be negative")
	case specs[i].needs&needsGroup != 0 && s.Group == "":
		return fmt.Errorf("%s needs a group", s.Do)
	case specs[i].needs&needsID != 0 && s.ID == "":
		return fmt.Errorf("%s needs an id", s.Do)
	case specs[i].needs&needsPause != 0 && s.Pause == 0:
		return fmt.Errorf("%s needs a pause", s.Do)
	case specs[i].needs&needsNodes != 0 && len(s.Nodes) == 0, slices.ContainsFunc(s.Nodes, func(n int) bool { return n < 1 || n > p.Cluster.Nodes }):
		return fmt.Errorf("nodes must be between 1 and %d, got %v", p.Cluster.Nodes, s.Nodes)
	case s.Do == ActMove && s.Count == 0:
		return errors.New("move needs the number of a directory in count")
	case !slices.Contains([]string{"", ConsumerProtocol, StreamsProtocol}, s.Protocol):
		return fmt.Errorf("protocol must be empty, %s or %s, got %q", ConsumerProtocol, StreamsProtocol, s.Protocol)
	}
	for _, name := range s.Topics {
		if a.topic(name) == nil && (!slices.Contains([]Action{ActReassign, ActMove, ActElect}, s.Do) || p.Cluster.movable(name) == nil) {
			return fmt.Errorf("topics: the activity has no topic %q", name)
		}
	}
	for key := range s.Config {
		if t := a.topic(s.Topics[0]); t == nil || t.Config[key] == "" {
			return fmt.Errorf("config: the topic %s must have an initial value for %s", s.Topics[0], key)
		}
	}
	return s.Profile.check(s.Protocol)
}
