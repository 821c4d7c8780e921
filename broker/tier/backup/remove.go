package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"odradek/broker/base/clamp"
	"odradek/broker/base/pause"
	"odradek/broker/tier/format"
	"odradek/broker/tier/store"
)

// Removal is a plan to delete the objects of a cluster that no longer exists.
//
// Nothing in a store shows that an idle cluster is running, because it writes no backup while its
// state is unchanged. Execute therefore writes a challenge (see challenge.go). For the first release
// with tiered storage, which ignores those, it also adds a backup that differs slightly from the
// newest one. Such a cluster finds it at its next periodic backup, and writes another.
type Removal struct {
	Series Series `json:"series"`
	// Backup is the newest intact backup, or empty.
	Backup  Name           `json:"backup"`
	Backups int            `json:"backups"`
	Topics  []RemovedTopic `json:"topics"`
	// Kept describes what stays in the cluster ID's directory.
	Kept []string `json:"kept"`
	// Wait is how long Execute waits for the cluster to write something.
	Wait time.Duration `json:"wait_ns"`
	// Warning states what the wait can't show.
	Warning string `json:"warning"`
	// Unreadable describes the corrupt backups that are newer than Backup.
	Unreadable []string `json:"unreadable"`

	// store retries failed requests, and direct does not.
	store, direct store.Store
	holding       *Holding
	// interval is the cluster's backup interval, as far as it is known.
	interval time.Duration
}

// RemovedTopic is a topic of a Removal.
type RemovedTopic struct {
	// Name is empty if it is unknown.
	Name    string  `json:"name"`
	ID      TopicID `json:"id"`
	Objects int     `json:"objects"`
	Bytes   int64   `json:"bytes"`

	keys []string
}

// RemovalWarning is part of every plan, because nothing in a store shows that a cluster is lost.
const RemovalWarning = "A cluster that is only stopped, or none of whose brokers can read and write the store, looks the same as a lost one, and would lose its tiered records permanently. " +
	"Use --execute only if this cluster will never run again."

// ErrRunning means that a cluster has written to the store while its removal was waiting.
var ErrRunning = errors.New("the cluster is running")

var errUnlisted = errors.New("the store does not list the challenge")

const (
	// defaultInterval is assumed for a backup that does not record its interval. It is the default
	// of remote.backup.interval.ms.
	defaultInterval = 5 * time.Minute
	// backupTimeMax is the time that a periodic backup needs if it waits for unavailable partitions.
	backupTimeMax = controllerTimeout + 2*readTimeout
	// objectionPoll is how often a removal looks for objections.
	objectionPoll = 5 * time.Second
	// withdrawTimeout limits the time for deleting a challenge.
	withdrawTimeout = 10 * time.Second
)

// PlanRemoval plans to delete the one cluster that matches selector. It changes nothing. The store
// must not retry requests, because a removal has to notice if it is unreliable.
func PlanRemoval(ctx context.Context, direct store.Store, selector string) (*Removal, error) {
	s := store.WithRetries(direct)
	clusterID, _, _ := strings.Cut(selector, "/")
	if _, err := SelectSeries(ctx, s, clusterID); err != nil {
		return nil, err
	}
	inv, err := TakeInventory(ctx, s, clusterID, "")
	if err != nil {
		return nil, err
	}
	matches := slices.DeleteFunc(slices.Clone(inv.Holdings), func(h *Holding) bool { return !h.Series.Matches(selector) })
	if len(matches) != 1 {
		var list string
		for _, h := range inv.Holdings {
			list += "\n  " + h.String()
		}
		return nil, fmt.Errorf("%s matches %d clusters; choose one of these with --cluster:%s", selector, len(matches), list)
	}
	h := matches[0]
	// A broker checks at least once per interval whether a backup is due.
	interval := cmp.Or(clamp.Duration(h.Backup.IntervalMs, time.Millisecond), defaultInterval)
	if len(h.Corrupt) > 0 {
		interval = max(interval, defaultInterval) // it may have been raised since the intact backup
	}
	r := &Removal{
		Series: h.Series, Backup: h.Backup.Name, Backups: len(h.Backups), Topics: []RemovedTopic{}, Kept: []string{},
		Wait: max(challengeWait, 2*interval+backupTimeMax), Warning: RemovalWarning, Unreadable: []string{}, store: s, direct: direct, holding: h, interval: interval,
	}
	for _, err := range h.Corrupt {
		r.Unreadable = append(r.Unreadable, fmt.Sprintf("A newer backup is unreadable, so the cluster's backup interval is unknown, and %v is assumed: %v.", interval, err))
	}
	for _, t := range r.ownTopics(inv) {
		sizes, err := store.Sizes(ctx, s, t.ID.prefix(clusterID))
		if err != nil {
			return nil, err
		}
		removed := RemovedTopic{Name: t.Name, ID: t.ID, Objects: len(sizes), keys: slices.Sorted(maps.Keys(sizes))}
		for _, size := range sizes {
			removed.Bytes += size
		}
		r.Topics = append(r.Topics, removed)
	}
	return r, nil
}

// ownTopics returns the stored topics that can't be another cluster's, and adds the rest to r.Kept.
func (r *Removal) ownTopics(inv *Inventory) (own []Topic) {
	shared := map[TopicID]bool{}
	for _, other := range inv.Holdings {
		if other != r.holding {
			r.Kept = append(r.Kept, fmt.Sprintf("Cluster %s, which has the same cluster ID.", other))
			for _, t := range other.Topics() {
				shared[t.ID] = true
			}
		}
	}
	topics := r.holding.Topics()
	for _, id := range inv.Nameless {
		topics, shared[id] = append(topics, Topic{ID: id}), len(inv.Holdings) > 1
	}
	for _, t := range topics {
		switch {
		case !inv.Stored[t.ID]:
		case shared[t.ID]:
			r.Kept = append(r.Kept, fmt.Sprintf("The topic in %s, which may be another cluster's.", t.ID.prefix(r.Series.ClusterID)))
		default:
			own = append(own, t)
		}
	}
	return own
}

// Execute waits for r.Wait, and then deletes the objects. If the cluster writes anything meanwhile,
// it deletes nothing and returns an error that wraps ErrRunning. It returns the number of objects that
// it has deleted. After another error, a new plan continues the removal.
func (r *Removal) Execute(ctx context.Context) (deleted int, err error) {
	challenge := fmt.Sprintf("%s%016x%s", r.Series.challengePrefix(), rand.Uint64(), challengeSuffix)
	defer func() {
		if err == nil {
			challenge = r.Series.challengePrefix() // also those of removals that were killed
		}
		r.withdraw(ctx, challenge)
	}()
	ids := fmt.Appendln(nil, r.Series.ID)
	for _, t := range r.Topics {
		ids = fmt.Appendln(ids, t.ID)
	}
	if err := store.PutBytes(ctx, r.store, challenge, ids); err != nil {
		return 0, err
	}
	before, err := r.provoke(ctx)
	if err != nil {
		return 0, err
	}
	// After a failed request, the wait starts again from the beginning.
	if err := store.Retry(ctx, func() error { return r.awaitObjection(ctx, challenge) }, ErrRunning, errUnlisted, store.ErrThrottled); err != nil {
		return 0, err
	}
	// Meanwhile, running clusters with the same ID have listed their new topics in a backup.
	now, err := PlanRemoval(ctx, r.direct, r.Series.String())
	if err != nil {
		return 0, err
	}
	if now.Series != r.Series {
		return 0, fmt.Errorf("%w: it has started the series %s", ErrRunning, now.Series)
	}
	topics, backups := now.keys()
	if i := slices.IndexFunc(slices.Concat(backups, topics), func(key string) bool { return !before[key] }); i >= 0 {
		return 0, fmt.Errorf("%w: it has just written %s", ErrRunning, slices.Concat(backups, topics)[i])
	}
	// Manifests and backups go last, because they show a repeated removal which topics are the
	// cluster's.
	isManifest := func(key string) bool { return strings.HasSuffix(key, format.ManifestSuffix) }
	segments := slices.DeleteFunc(slices.Clone(topics), isManifest)
	manifests := slices.DeleteFunc(topics, func(key string) bool { return !isManifest(key) })
	for _, keys := range [][]string{segments, manifests, backups} {
		remaining, err := format.DeleteObjects(ctx, r.store, keys)
		if deleted += len(keys) - remaining; err != nil {
			return deleted, err
		}
	}
	return deleted, nil
}

// awaitObjection returns nil if no broker objects to a challenge within r.Wait. A failed request ends
// the wait, because the store may have failed the brokers too. Time during which the store throttles
// or delays a request does not count.
func (r *Removal) awaitObjection(ctx context.Context, challenge string) error {
	var keys []string
	for left := r.Wait; left > 0; left -= objectionPoll {
		if !pause.For(ctx, objectionPoll) {
			return ctx.Err()
		}
		sizes, err := store.Sizes(ctx, store.WithBackoff(r.direct), removalsPrefix(r.Series.ClusterID))
		if err != nil {
			return fmt.Errorf("wait for the cluster's brokers: %w", err)
		}
		keys = slices.Sorted(maps.Keys(sizes))
		if node := objector(keys, challenge); node != "" {
			return fmt.Errorf("%w: its broker %s has objected", ErrRunning, node)
		}
	}
	if !slices.Contains(keys, challenge) {
		return fmt.Errorf("%w %s, so a running cluster could not have objected", errUnlisted, challenge)
	}
	return nil
}

// withdraw deletes the challenges and objections whose keys start with prefix, even if ctx is done.
// It ignores failures, because such objects affect no other removal.
func (r *Removal) withdraw(ctx context.Context, prefix string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), withdrawTimeout)
	defer cancel()
	sizes, _ := store.Sizes(ctx, r.store, removalsPrefix(r.Series.ClusterID))
	keys := slices.DeleteFunc(slices.Sorted(maps.Keys(sizes)), func(key string) bool { return !strings.HasPrefix(key, prefix) })
	_, _ = format.DeleteObjects(ctx, r.store, keys)
}

// keys returns the keys of the planned objects.
func (r *Removal) keys() (topics, backups []string) {
	for _, t := range r.Topics {
		topics = append(topics, t.keys...)
	}
	for _, name := range r.holding.Backups {
		backups = append(backups, r.Series.Prefix()+string(name))
	}
	return topics, backups
}

// provoke makes a running cluster write a backup, and returns the keys that the cluster has written
// before. A cluster whose backups are missing or corrupt writes one anyway.
func (r *Removal) provoke(ctx context.Context) (known map[string]bool, err error) {
	known = map[string]bool{}
	for _, key := range slices.Concat(r.keys()) {
		known[key] = true
	}
	if r.Backup == "" {
		return known, nil
	}
	// A restore from this copy only skips one more producer ID.
	changed, newest := *r.holding.Backup, r.holding.Backups[0]
	changed.NextProducerID++
	changed.IntervalMs = r.interval.Milliseconds() // so that a repeated removal waits as long
	content, err := changed.Encode()
	if err != nil {
		return nil, err
	}
	key := r.Series.Prefix() + string(newName(newest.version(), newest.TimeMs()+1, false, r.Backup.Partial()))
	known[key] = true
	return known, store.PutBytes(ctx, r.store, key, content)
}
