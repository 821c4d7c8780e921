package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/base/passing"
	"odradek/broker/config"
	"odradek/broker/protocol/changes"
	"odradek/broker/protocol/recordsize"
	"odradek/internal/mirror/follow"
	"odradek/internal/mirror/store"
	"odradek/internal/mirror/transact"
)

// Options configure a Link.
type Options struct {
	// Source and Target are the client options for the two clusters.
	Source, Target []kgo.Opt
	Selection      Selection
	// ReplicationFactor is the replication factor of new mirror topics. Zero selects that of the
	// source topic, limited to the number of the target's brokers.
	ReplicationFactor int
	// AcceptOpenTarget copies a topic although the target allows users that the source rejects.
	AcceptOpenTarget bool
	// DropsLogin reports that the client has credentials for the source, but needs none for the
	// target. The source's topics then count as protected even without an authorizer.
	DropsLogin bool
	// Name identifies the mirror on a target that assigns its own offsets. Only one process copies
	// for each name. The default is the source's cluster ID.
	Name string
	// Every is the interval at which topics, settings, group positions and ACLs are synchronized.
	// The default is 5 seconds.
	Every time.Duration
	// Tell, if not nil, receives notices about what is not copied and why. Each is sent once.
	Tell func(string)
}

// copier copies the records of topics.
type copier interface {
	Follow([]follow.Topic)
	Status() []follow.Status
	Run(context.Context) error
	// Translate converts a source offset to the corresponding target offset, capped at the end of
	// the copied records. ok is false if the mapping is unknown.
	Translate(p follow.Partition, offset int64) (at int64, ok bool)
}

// Link mirrors topics from one cluster to another. Create one with Open.
type Link struct {
	options                    Options
	sourceClient, targetClient *kgo.Client
	source, target             *kadm.Client
	sourceID, targetID         string // cluster IDs
	sameOffsets                bool   // the target supports mirror topics, which keep the source's offsets
	copier                     copier
	// fetchClient is a source client reserved for the copier, or nil. It is separate because other
	// fetches on the same connections would wait behind the copier's long poll.
	fetchClient *kgo.Client
	positions   *transact.Positions // nil if sameOffsets is set
	// store is this mirror's state topic on the target. reverse is the state topic that a mirror in
	// the opposite direction has left on the source. The Link never writes to reverse.
	store, reverse *store.Store
	health         *store.Store  // HealthTopic
	syncNow        chan struct{} // signals that the next round should start immediately
	// stopped is set once this Link's switch is about to stop the source's producers.
	stopped atomic.Pointer[stoppedGroups]

	// Only the goroutine of Run accesses this field.

	rejected map[topicSetting]error // settings that the target has rejected

	mu       sync.Mutex
	notified map[string]bool
	topics   []string // the topics being copied
	// followed holds the topics being copied, by name. Only Run replaces the map, so Run may read
	// it without the lock.
	followed     map[string]follow.Topic
	skipped      map[string]error
	uncopiedACLs []string
	reports      []Report
	checkpoints  checkpoints
	// offsetsBehind has the topics in which the last round held back or failed to commit a position.
	offsetsBehind map[string]bool
	denied        error // why the last round failed, if a permission or an API is missing
	synced        int   // number of successful rounds
	// failedItems names the missing topics, settings and groups that the last successful round could not copy, and
	// failedACLs the ACLs.
	failedItems, failedACLs error
}

// ErrSameCluster means that the source and the target have the same cluster ID.
var ErrSameCluster = errors.New("source and target are the same cluster")

// Open connects to both clusters, and selects the copier that the target supports.
func Open(ctx context.Context, o Options) (*Link, error) {
	if o.Every == 0 {
		o.Every = 5 * time.Second
	}
	o.Source, o.Target = forSlowLinks(o.Source), forSlowLinks(o.Target)
	source, err := kgo.NewClient(o.Source...)
	if err != nil {
		return nil, fmt.Errorf("source: %w", err)
	}
	target, err := kgo.NewClient(append(slices.Clip(o.Target), kgo.SoftwareNameAndVersion(changes.MirrorSoftware, "1"))...)
	if err != nil {
		source.Close()
		return nil, fmt.Errorf("target: %w", err)
	}
	l := &Link{
		options: o, sourceClient: source, targetClient: target, source: kadm.NewClient(source), target: kadm.NewClient(target), syncNow: make(chan struct{}, 1),
		rejected: map[topicSetting]error{}, notified: map[string]bool{},
	}
	if err = l.identifyClusters(ctx); err == nil {
		err = l.openStores()
	}
	if err != nil {
		l.Close()
		return nil, err
	}
	if l.sameOffsets {
		if o.Name != "" {
			l.notify("the name %s has no effect, because only mirrors to Apache Kafka need one", o.Name)
		}
		// A response that is too large to read would fail for all of its partitions.
		if l.fetchClient, err = kgo.NewClient(append(slices.Clip(o.Source), kgo.BrokerMaxReadBytes(recordsize.Max))...); err != nil {
			l.Close()
			return nil, fmt.Errorf("source: %w", err)
		}
		copier := follow.New(l.fetchClient, target, follow.PartBytes)
		copier.RecordGap, l.copier = l.recordGap, copier
	} else {
		copier := transact.New(o.Source, o.Target, l.name(), func(err error) { l.notify("retrying the copy after an error: %v", err) })
		copier.RecordGap, l.copier, l.positions = l.recordGap, copier, copier.Positions
	}
	return l, nil
}

// name returns the name of the mirror.
func (l *Link) name() string { return cmp.Or(l.options.Name, l.sourceID) }

// identifyClusters reads both cluster IDs, and checks whether the target supports mirror topics.
func (l *Link) identifyClusters(ctx context.Context) error {
	source, err := l.source.BrokerMetadata(ctx)
	if err != nil {
		return fmt.Errorf("source: %w", err)
	}
	target, err := l.target.BrokerMetadata(ctx)
	if err != nil {
		return fmt.Errorf("target: %w", err)
	}
	if l.sourceID, l.targetID = source.Cluster, target.Cluster; source.Cluster == target.Cluster {
		return ErrSameCluster
	}
	if l.sameOffsets, err = supportsMirrors(ctx, l.target); err != nil {
		return fmt.Errorf("target: %w", err)
	}
	return nil
}

// Close closes the connections. Run must have returned.
func (l *Link) Close() {
	l.sourceClient.Close()
	l.targetClient.Close()
	if l.fetchClient != nil {
		l.fetchClient.Close()
	}
	for _, s := range []*store.Store{l.store, l.reverse, l.health} {
		if s != nil {
			s.Close()
		}
	}
}

// probeTopic is the topic name used in validate-only CreateTopics requests, which query the
// target's features and defaults.
const probeTopic = transact.StatePrefix + "question"

// supportsMirrors reports whether a cluster can create mirror topics.
func supportsMirrors(ctx context.Context, admin *kadm.Client) (bool, error) {
	responses, err := admin.ValidateCreateTopics(ctx, 1, 1, map[string]*string{config.MirrorSource: kadm.StringPtr("cluster/topic")}, probeTopic)
	if err != nil {
		return false, err
	}
	response, err := responses.On(probeTopic, nil)
	if err == nil {
		err = response.Err
	}
	if errors.Is(err, kerr.InvalidConfig) || errors.Is(err, kerr.InvalidRequest) {
		return false, nil
	}
	if errors.Is(err, kerr.TopicAuthorizationFailed) {
		return false, fmt.Errorf("the user needs Create on topic %s, which is never created, to test for mirror topics: %w", probeTopic, err)
	}
	return err == nil, withMessage(err, response.ErrMessage)
}

// notify passes a message to Options.Tell, unless the same message was passed before.
func (l *Link) notify(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	l.mu.Lock()
	notified := l.notified[text]
	l.notified[text] = true
	l.mu.Unlock()
	if !notified && l.options.Tell != nil {
		l.options.Tell(text)
	}
}

// pendingQuiet is how long temporary errors must persist before they are reported. A new cluster
// returns such errors, for example while it creates __consumer_offsets.
const pendingQuiet = 30 * time.Second

// Run mirrors until ctx is done, and then returns nil. It returns an error earlier if another
// process takes over the mirror.
func (l *Link) Run(ctx context.Context) error {
	ctx, cancel := context.WithCancelCause(ctx)
	var copying sync.WaitGroup
	defer copying.Wait()
	copying.Go(func() { cancel(l.copier.Run(ctx)) })
	for settled := time.Now(); ; {
		err := l.sync(ctx)
		if !errors.Is(err, errPending) {
			settled = time.Now()
		} else if time.Since(settled) < pendingQuiet {
			err = nil
		}
		if err != nil && ctx.Err() == nil {
			l.notify("%v", err)
			if errors.Is(err, kerr.ClusterAuthorizationFailed) || passing.IsUnsupported(err) {
				l.mu.Lock()
				l.denied = err
				l.mu.Unlock()
			}
		}
		timer := time.NewTimer(l.options.Every)
		select {
		case <-timer.C:
		case <-l.syncNow:
		case <-ctx.Done():
			if err := context.Cause(ctx); errors.Is(err, transact.ErrTakenOver) {
				return err
			}
			return nil
		}
		timer.Stop()
	}
}

// sync runs one sync round: it synchronizes topics, settings, group offsets and ACLs. Records are
// copied separately, by the copier.
func (l *Link) sync(ctx context.Context) error {
	if err := l.refreshState(ctx); err != nil {
		return err
	}
	round, err := l.syncTopics(ctx)
	if err != nil {
		return err
	}
	l.mu.Lock()
	l.topics, l.followed, l.skipped = nil, map[string]follow.Topic{}, round.skipped
	for _, topic := range round.copied {
		l.topics, l.followed[topic.Name] = append(l.topics, topic.Name), topic
	}
	l.mu.Unlock()
	released := l.releaseTarget(ctx, round.copied)
	l.copier.Follow(round.copied)
	failedGroups, groupsErr := l.syncGroups(ctx, round)
	rejectedACLs := rejectedRules{}
	aclsErr := l.syncACLs(ctx, round.mirrored, rejectedACLs)
	failed := append(round.failed, failedGroups...)
	for _, err := range slices.Concat(failed, rejectedACLs.Unwrap()) {
		l.notify("%v", err)
	}
	if err := errors.Join(released, groupsErr, aclsErr); err != nil {
		return err
	}
	if round.pending || round.awaitsACLs && len(rejectedACLs) == 0 {
		return errPending
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.synced++
	l.failedItems, l.failedACLs = errors.Join(failed...), rejectedACLs.orNil()
	return nil
}

// Topics returns the topics that are copied.
func (l *Link) Topics() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.topics
}

// Skipped returns the selected topics that are not being copied as of the last sync round, each
// with the reason.
func (l *Link) Skipped() map[string]error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.skipped
}

// Status describes the copy of each partition.
func (l *Link) Status() []follow.Status { return l.copier.Status() }
