package operate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/balance"
	"odradek/broker/config"
)

// Throttle is a replication throttle setting of a topic or broker.
type Throttle struct {
	// EntityType is topics or brokers. EntityName is empty for the default of all brokers.
	EntityType, EntityName string
	Key, Value             string
	// ByCommand is set if an odradek command set the throttle for a reassignment. Such a throttle
	// should be removed when the reassignment ends.
	ByCommand bool
	// InUse is set if the throttle applies to a reassignment in progress.
	InUse bool
}

// Entity names the topic or broker that has the throttle.
func (t Throttle) Entity() string {
	if t.EntityType == "topics" {
		return topicResource(t.EntityName).String()
	}
	return resource{kmsg.ConfigResourceTypeBroker, t.EntityName}.String()
}

// Throttler sets replication throttles for reassignments and removes them afterwards. It preserves
// throttles that an operator has set.
//
// It stores a record of each change in the cluster's configuration (see undoRecord), so a Throttler
// in another process can undo the change. Apache Kafka can't store these
// records. On such clusters, a Throttler only undoes its own changes and removes the throttles
// selected with Adopt.
type Throttler struct {
	Client *kgo.Client

	// unstored holds the undo records that the cluster could not store.
	unstored map[resource]undoRecord
	adopted  []string // topics, see Adopt
	active   bool     // set once this Throttler has tried to set a throttle
}

// Adopt makes Release also remove throttles that this Throttler did not set, as
// kafka-reassign-partitions does: the per-broker rates, and the throttled replica lists of the
// given topics. It only affects clusters that can't store undo records.
func (t *Throttler) Adopt(topics []string) { t.adopted = topics }

// ThrottleMoves limits the replication traffic of moves to rate bytes per second on each node. It
// sets the rate on the given brokers or, if brokers is empty, on all brokers.
func (t *Throttler) ThrottleMoves(ctx context.Context, rate int64, moves []balance.Move, brokers ...int32) error {
	return t.throttleMoves(ctx, rate, moves, brokers, false)
}

// throttleMoves implements ThrottleMoves. If renew is set, it does not overwrite rates that a
// command has already set, so that an operator can adjust them while an operation runs.
func (t *Throttler) throttleMoves(ctx context.Context, rate int64, moves []balance.Move, brokers []int32, renew bool) error {
	t.active = true
	lists := throttledReplicas(moves)
	state, err := t.load(ctx, slices.Collect(maps.Keys(lists)))
	if err != nil {
		return err
	}
	targets := []resource{brokerDefaults}
	if len(brokers) > 0 {
		targets = nil
	}
	for _, r := range state.sorted() {
		s := state.resources[r]
		// Also set the rate on each broker that has its own, which would take precedence over the
		// cluster-wide default.
		if len(brokers) == 0 && r.source() == kmsg.ConfigSourceDynamicBrokerConfig && (s.values[leaderRate] != nil || s.values[followerRate] != nil) {
			targets = append(targets, r)
		}
	}
	for _, id := range brokers {
		if n := state.cluster.Node(id); n != nil && n.Up { // Only a running broker can be configured.
			targets = append(targets, brokerResource(id))
		}
	}
	perSecond := strconv.FormatInt(rate, 10)
	for _, r := range targets {
		s := state.of(r)
		if _, isSet := s.undo[leaderRate]; renew && isSet {
			continue
		}
		if err := t.set(ctx, s, map[string]string{leaderRate: perSecond, followerRate: perSecond}); err != nil {
			return err
		}
	}
	for _, r := range slices.SortedFunc(maps.Keys(lists), compareResources) {
		s, values := state.of(r), map[string]string{}
		for key, items := range lists[r] {
			values[key] = extendList(s.values[key], items)
		}
		if err := t.set(ctx, s, values); err != nil && !errors.Is(err, kerr.UnknownTopicOrPartition) {
			return topicError{err, r.name}
		}
	}
	return nil
}

// topicError is a failure to throttle one topic.
type topicError struct {
	error
	topic string
}

func (e topicError) Unwrap() error { return e.error }

// throttledReplicas returns the throttled replica lists that moves need, by topic and configuration
// key. The existing replicas are throttled as leaders, and the added replicas as followers.
func throttledReplicas(moves []balance.Move) map[resource]map[string][]string {
	lists := map[resource]map[string][]string{}
	for _, move := range moves {
		added, topic := move.Added(), topicResource(move.Topic)
		if len(added) == 0 {
			continue
		}
		if lists[topic] == nil {
			lists[topic] = map[string][]string{}
		}
		for key, ids := range map[string][]int32{leaderReplicas: move.From, followerReplicas: added} {
			for _, id := range ids {
				lists[topic][key] = append(lists[topic][key], fmt.Sprintf("%d:%d", move.Index, id))
			}
		}
	}
	return lists
}

// ThrottleDirs limits copies between the data directories of brokers to rate bytes per second.
func (t *Throttler) ThrottleDirs(ctx context.Context, rate int64, brokers []int32) error {
	t.active = true
	state, err := t.load(ctx, nil)
	if err != nil {
		return err
	}
	for _, id := range brokers {
		if err := t.set(ctx, state.of(brokerResource(id)), map[string]string{dirRate: strconv.FormatInt(rate, 10)}); err != nil {
			return err
		}
	}
	return nil
}

// set changes throttle keys of a resource, and saves their previous values in the resource's undo
// record.
func (t *Throttler) set(ctx context.Context, s *resourceThrottles, values map[string]string) error {
	var changes []configChange
	for _, key := range slices.Sorted(maps.Keys(values)) {
		s.undo[key] = undoEntry{Before: s.undo.restored(key, s.values[key]), Set: values[key]}
		changes = append(changes, assignment(key, new(values[key])))
	}
	var err error
	if s.storesUndo {
		// This fails with INVALID_CONFIG if the record is too long.
		err = alterConfigs(ctx, t.Client, s.resource, append(changes, s.undo.change())...)
	}
	if !s.storesUndo || errors.Is(err, kerr.InvalidConfig) {
		if t.unstored == nil {
			t.unstored = map[resource]undoRecord{}
		}
		t.unstored[s.resource] = s.undo
		err = alterConfigs(ctx, t.Client, s.resource, changes...)
	} else if err == nil {
		delete(t.unstored, s.resource)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", s.resource, err)
	}
	return nil
}

// Release removes the throttles that odradek commands have set and that no reassignment needs any
// more, and restores the previous values. It returns the topics and brokers that it changed, and
// the throttles that remain. Brokers that are down keep their throttles.
func (t *Throttler) Release(ctx context.Context) (released []string, left []Throttle, err error) {
	c := &Cluster{}
	if err := c.loadNodes(ctx, t.Client); err != nil {
		return nil, nil, err
	}
	if err := c.loadPartitions(ctx, t.Client); err != nil {
		return nil, nil, err
	}
	state, err := t.read(ctx, c, c.topics())
	if err != nil {
		return nil, nil, err
	}
	var failures []error // one resource must not keep the others throttled
	for _, r := range state.sorted() {
		s, changes := state.resources[r], []configChange(nil)
		for _, key := range slices.Sorted(maps.Keys(s.undo)) {
			if !state.inUse(s, key) {
				s.values[key] = s.undo.restored(key, s.values[key])
				changes = append(changes, assignment(key, s.values[key]))
				delete(s.undo, key)
			}
		}
		if len(changes) == 0 {
			continue
		}
		if _, unstored := t.unstored[r]; len(s.undo) == 0 || s.storesUndo && !unstored {
			changes = append(changes, s.undo.change())
		}
		if err := alterConfigs(ctx, t.Client, r, changes...); err != nil && !errors.Is(err, kerr.UnknownTopicOrPartition) {
			failures = append(failures, fmt.Errorf("%s: %w", r, err))
			continue
		}
		if _, unstored := t.unstored[r]; unstored {
			t.unstored[r] = s.undo
		}
		released = append(released, r.String())
	}
	if len(failures) > 0 {
		return released, nil, errors.Join(failures...)
	}
	return released, state.list(), nil
}

// Throttles lists the throttles of the cluster's topics and of the brokers that respond.
func (c *Cluster) Throttles(ctx context.Context, client *kgo.Client) ([]Throttle, error) {
	state, err := (&Throttler{Client: client}).read(ctx, c, c.topics())
	if err != nil {
		return nil, err
	}
	return state.list(), nil
}

// throttleState holds the throttles of a cluster, and the moves that may need them.
type throttleState struct {
	cluster   *Cluster
	resources map[resource]*resourceThrottles
	moving    map[string][]int32 // partitions by topic
}

type resourceThrottles struct {
	resource
	values     map[string]*string // by key; nil if it is not set for the resource itself
	undo       undoRecord
	storesUndo bool
	// copiesDirs is set if the broker has a dirRate throttle and is moving a replica between its
	// log directories.
	copiesDirs bool
}

// of returns the throttles of a resource, which are empty if it could not be described.
func (s *throttleState) of(r resource) *resourceThrottles {
	if known := s.resources[r]; known != nil {
		return known
	}
	return &resourceThrottles{resource: r, undo: undoRecord{}}
}

func (s *throttleState) sorted() []resource {
	return slices.SortedFunc(maps.Keys(s.resources), compareResources)
}

func compareResources(a, b resource) int {
	return cmp.Or(cmp.Compare(a.kind, b.kind), cmp.Compare(a.name, b.name))
}

// inUse reports whether a move in progress is subject to a throttle.
func (s *throttleState) inUse(r *resourceThrottles, key string) bool {
	if key == dirRate {
		return r.copiesDirs
	}
	if isReplicaList(key) {
		return s.throttlesMove(r)
	}
	for topic := range s.moving {
		if s.throttlesMove(s.of(topicResource(topic))) {
			return true
		}
	}
	return false
}

// throttlesMove reports whether a topic's throttled replica lists include a partition that is being
// reassigned.
func (s *throttleState) throttlesMove(topic *resourceThrottles) bool {
	if len(s.moving[topic.name]) == 0 {
		return false
	}
	return slices.ContainsFunc(append(splitList(topic.values[leaderReplicas]), splitList(topic.values[followerReplicas])...), func(item string) bool {
		partition, _, _ := strings.Cut(item, ":")
		index, err := strconv.ParseInt(partition, 10, 32)
		return item == allReplicas || err == nil && slices.Contains(s.moving[topic.name], int32(index))
	})
}

func (s *throttleState) list() (all []Throttle) {
	for _, r := range s.sorted() {
		of, entityType := s.resources[r], "brokers"
		if r.kind == kmsg.ConfigResourceTypeTopic {
			entityType = "topics"
		}
		for _, key := range throttleKeys {
			if value := of.values[key]; value != nil && *value != "" {
				own := of.undo.restored(key, value)
				all = append(all, Throttle{entityType, r.name, key, *value, own == nil || *own != *value, s.inUse(of, key)})
			}
		}
	}
	return all
}

// load reads the throttles of all running brokers and of some topics.
func (t *Throttler) load(ctx context.Context, topics []resource) (*throttleState, error) {
	c := &Cluster{}
	if err := c.loadNodes(ctx, t.Client); err != nil {
		return nil, err
	}
	slices.SortFunc(topics, compareResources)
	return t.read(ctx, c, topics)
}

// read reads the throttles of the given topics and of all running brokers. A broker that does not
// respond is an error if this Throttler is setting throttles, which needs the state of every
// broker. Otherwise, the broker is skipped.
func (t *Throttler) read(ctx context.Context, c *Cluster, topics []resource) (*throttleState, error) {
	state := &throttleState{cluster: c, resources: map[resource]*resourceThrottles{}}
	if err := t.readFrom(ctx, c.source, state, append(topics, brokerDefaults)); err != nil {
		return nil, err
	}
	for _, n := range c.Nodes {
		if !n.Up {
			continue
		}
		if err := t.readBroker(ctx, n.ID, state); err != nil && t.active {
			return nil, fmt.Errorf("broker %d: %w", n.ID, err)
		}
	}
	return state, ctx.Err()
}

func (t *Throttler) readBroker(ctx context.Context, id int32, state *throttleState) error {
	ctx, cancel := context.WithTimeout(ctx, nodeTimeout)
	defer cancel()
	r := brokerResource(id)
	if err := t.readFrom(ctx, nodeOf(t.Client, id), state, []resource{r}); err != nil || state.of(r).values[dirRate] == nil {
		return err
	}
	dirs, err := kadm.NewClient(t.Client).DescribeBrokerLogDirs(ctx, id, nil)
	s := state.resources[r]
	s.copiesDirs = err != nil
	dirs.EachPartition(func(p kadm.DescribedLogDirPartition) { s.copiesDirs = s.copiesDirs || p.IsFuture })
	return err
}

// readFrom reads throttles and reassignments from one node. It lists the reassignments first,
// because a node responds to ListPartitionReassignments only once it has the controller's latest
// metadata. The configuration that is read next is therefore not stale.
func (t *Throttler) readFrom(ctx context.Context, node kmsg.Requestor, state *throttleState, resources []resource) error {
	moving, err := reassignments(ctx, node)
	if err != nil {
		return err
	}
	state.moving = map[string][]int32{}
	for p := range moving {
		state.moving[p.topic] = append(state.moving[p.topic], p.index)
	}
	described, err := describeConfigs(ctx, node, resources, append([]string{config.ThrottleUndo}, throttleKeys...)...)
	for r, keys := range described {
		s := &resourceThrottles{resource: r, values: map[string]*string{}, undo: undoRecord{}}
		for _, key := range throttleKeys {
			s.values[key] = keys.own(r, key)
		}
		_, s.storesUndo = keys[config.ThrottleUndo]
		if stored := keys.own(r, config.ThrottleUndo); stored != nil {
			s.undo = parseUndo(*stored)
		}
		maps.Copy(s.undo, t.unstored[r])
		if !s.storesUndo && t.adopts(r) {
			for key, value := range s.values {
				if value != nil {
					s.undo[key] = undoEntry{Set: *value}
				}
			}
		}
		state.resources[r] = s
	}
	return err
}

func (t *Throttler) adopts(r resource) bool {
	if r.kind == kmsg.ConfigResourceTypeTopic {
		return slices.Contains(t.adopted, r.name)
	}
	return len(t.adopted) > 0 && r != brokerDefaults
}
