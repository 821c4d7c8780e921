package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/passing"
	"odradek/broker/config"
	"odradek/broker/metadata"
	"odradek/broker/protocol/restored"
	"odradek/broker/tier/backup"
	"odradek/broker/tier/format"
	"odradek/broker/tier/store"
)

// Target is the cluster that a plan was made for.
type Target struct {
	Client *kgo.Client
	// Store is the cluster's store, or nil if that is the store that is restored from.
	Store store.Store
	// Progress is called with the size of the segments that have been copied, and of all that will
	// be. The calls are not concurrent. It may be nil.
	Progress func(copied, total int64)
}

// Result describes a restore that has reached its end.
type Result struct {
	// Topics counts the topics that this run has created, and Bytes is the size of their segments.
	Topics int   `json:"topics"`
	Bytes  int64 `json:"bytes"`
	// Failures lists the parts of the plan that were not restored.
	Failures []string `json:"failures"`
	Notes    []string `json:"notes"`
}

func (r *Result) failf(format string, args ...any) {
	r.Failures = append(r.Failures, fmt.Sprintf(format, args...))
}

func (r *Result) notef(format string, args ...any) {
	r.Notes = append(r.Notes, fmt.Sprintf(format, args...))
}

// Execute carries out the plan. After an error or an interruption, make a new plan and execute it.
// An item that the target rejects, or whose objects are damaged, is only added to Result.Failures.
//
// Settings come first, so that topics never run with the wrong defaults. Quotas and ACLs come last,
// because they can slow down or lock out the operator.
func (p *Plan) Execute(ctx context.Context, target Target) (*Result, error) {
	if len(p.Problems) > 0 {
		return nil, fmt.Errorf("the restore is not possible: %s", strings.Join(p.Problems, " "))
	}
	client, result := target.Client, &Result{Failures: slices.Clone(p.rejected)}
	c := &copier{to: p.from, sameStore: target.Store == nil}
	if !c.sameStore {
		c.to = store.WithBackoff(target.Store)
	}
	series, current, err := checkStore(ctx, client, c.to)
	if err != nil {
		return nil, err
	}
	if err := p.recordStart(ctx, client); err != nil {
		return nil, fmt.Errorf("record the start of the restore: %w", err)
	}
	c.copied = p.progress(target.Progress, result)
	var topics []*Topic // those that exist on the target
	for _, step := range []struct {
		what string
		run  func(context.Context, *kgo.Client, *Result) error
	}{
		{"settings", p.restoreSettings},
		{"schemas", p.restoreSchemas},
		{"topics", func(ctx context.Context, client *kgo.Client, result *Result) (err error) {
			if topics, err = p.restoreTopics(ctx, client, c, series, result); err != nil {
				return err
			}
			return p.setNotes(ctx, client, note{Name: config.RestoreRunning})
		}},
		{"group offsets", func(ctx context.Context, client *kgo.Client, result *Result) error {
			return p.restoreOffsets(ctx, client, topics, result)
		}},
		{"users", p.restoreUsers},
		{"quotas", p.restoreQuotas},
		{"ACLs", p.restoreACLs},
	} {
		if err := step.run(ctx, client, result); err != nil {
			return nil, fmt.Errorf("restore the %s: %w", step.what, err)
		}
	}
	if len(result.Failures) == 0 {
		// The restored ACLs may have locked the operator out.
		if err := p.setNotes(ctx, client, note{Name: config.RestoreSource}); err != nil {
			result.notef("The target still has the setting %s, which only lets this restore be repeated: %v.", config.RestoreSource, err)
		}
	}
	// These come last, because no repetition can resolve them.
	shortfalls, err := p.shortfalls(ctx, c.to, current, true)
	if err != nil {
		return nil, err
	}
	result.Failures = slices.Concat(result.Failures, p.permanent, shortfalls)
	if _, err := backup.Now(ctx, client, backup.Options{SkipUploads: true}, nil); err != nil {
		result.Notes = append(result.Notes, fmt.Sprintf("The restored state will not be saved until the cluster's next periodic backup: %v.", err))
	}
	return result, nil
}

// checkStore verifies that s is the cluster's store, by reading a backup that the cluster has
// written, and by letting the cluster read a new object. Otherwise, the restored topics would refer
// to objects that the brokers can't find. It returns the cluster's series and that backup.
func checkStore(ctx context.Context, client *kgo.Client, s store.Store) (backup.Series, *backup.Backup, error) {
	const advice = "--to gives the store's URL as seen from here"
	report, err := retried(ctx, func() (*backup.Report, error) { return saveState(ctx, client, 0) })
	if err != nil {
		return backup.Series{}, nil, fmt.Errorf("the target cluster can't write to its store: %w", err)
	}
	if err := report.CheckShared(); err != nil {
		return backup.Series{}, nil, fmt.Errorf("in the target cluster, %w", err)
	}
	current, err := retried(ctx, func() (*backup.Backup, error) { return report.Series.Load(ctx, s, report.Name) })
	if errors.Is(err, store.ErrNotFound) {
		return backup.Series{}, nil, fmt.Errorf("this is not the target cluster's store, because it lacks that cluster's backup; %s: %w", advice, err)
	} else if err != nil {
		return backup.Series{}, nil, err
	}
	err = retry(ctx, func() error {
		return backup.WithProbe(ctx, s, report.Series.ClusterID, func(probe uint64) error {
			_, err := saveState(ctx, client, probe)
			return err
		})
	})
	if err != nil {
		return backup.Series{}, nil, fmt.Errorf("check that this is the target cluster's store, and not a copy of it (%s): %w", advice, err)
	}
	return report.Series, current, nil
}

// saveState makes the cluster save a backup without uploads. probe is as backup.Options.Probe.
func saveState(ctx context.Context, client *kgo.Client, probe uint64) (report *backup.Report, err error) {
	err = store.Backoff(ctx, func() (err error) {
		// The broker's error arrives as text.
		if report, err = backup.Now(ctx, client, backup.Options{SkipUploads: true, Probe: probe}, nil); err != nil && strings.Contains(err.Error(), store.ErrThrottled.Error()) {
			return messageError{store.ErrThrottled, err.Error()}
		}
		return err
	})
	return report, err
}

// progress returns a function that adds copied bytes to result and reports the sum.
func (p *Plan) progress(report func(copied, total int64), result *Result) func(int64) {
	var mu sync.Mutex
	total := p.Bytes()
	return func(bytes int64) {
		mu.Lock()
		defer mu.Unlock()
		if result.Bytes += bytes; report != nil {
			report(result.Bytes, total)
		}
	}
}

// Bytes returns the size of the segments that have yet to be restored.
func (p *Plan) Bytes() (total int64) {
	for _, t := range p.Topics {
		for i := 0; i < len(t.Partitions) && !t.Restored; i++ {
			total += t.Partitions[i].Bytes
		}
	}
	return total
}

// restoreTopics returns the topics that this run or an earlier one has created.
func (p *Plan) restoreTopics(ctx context.Context, client *kgo.Client, c *copier, series backup.Series, result *Result) (created []*Topic, err error) {
	stored, err := retried(ctx, func() ([]backup.TopicID, error) { return backup.StoredTopics(ctx, c.to, series.ClusterID) })
	if err != nil {
		return nil, err
	}
	for _, t := range p.Topics {
		if t.Restored {
			created = append(created, t)
			continue
		}
		id, existing, err := p.chooseID(ctx, c.to, t, series, stored, result)
		var tiers []metadata.Tier
		if err == nil {
			tiers, err = c.copyTopic(ctx, t, series, id, existing)
		}
		if err == nil {
			err = create(ctx, client, t.restoredRequest(id, tiers, p.nextProducerID), false)
		}
		switch {
		case errors.Is(err, kerr.TopicAlreadyExists):
			result.failf("%s", nameTaken(t))
		case passing.IsRejection(err), format.IsDamage(err):
			result.failf("The topic %s and its group offsets were not restored: %v.", t.Name, err)
		case err != nil:
			return nil, fmt.Errorf("%s: %w", t.Name, err)
		default:
			created = append(created, t)
			result.Topics++
		}
	}
	return created, nil
}

// request returns the part of a CreateTopics request that creates t without records.
func (t *Topic) request() kmsg.CreateTopicsRequestTopic {
	want := kmsg.CreateTopicsRequestTopic{Topic: t.Name, NumPartitions: int32(len(t.Partitions)), ReplicationFactor: t.ReplicationFactor}
	for _, key := range slices.Sorted(maps.Keys(t.Settings)) {
		want.Configs = append(want.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: key, Value: new(t.Settings[key])})
	}
	return want
}

func (t *Topic) restoredRequest(id backup.TopicID, tiers []metadata.Tier, nextProducerID int64) kmsg.CreateTopicsRequestTopic {
	state := restored.Topic{ID: metadata.UUID(id), NextProducerID: nextProducerID}
	for i, p := range t.Partitions {
		state.Partitions = append(state.Partitions, restored.Partition{LeaderEpoch: p.restoredEpoch() + 1, Tier: tiers[i]})
	}
	want := t.request()
	restored.AttachTopic(&want, state)
	return want
}

func create(ctx context.Context, client *kgo.Client, topic kmsg.CreateTopicsRequestTopic, validateOnly bool) error {
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Topics, req.ValidateOnly = []kmsg.CreateTopicsRequestTopic{topic}, validateOnly
	return retryRequest(ctx, func() error {
		resp, err := req.RequestWith(ctx, client)
		if err != nil {
			return err
		}
		if len(resp.Topics) != 1 {
			return errIncompleteResponse
		}
		return responseError(resp.Topics[0].ErrorCode, resp.Topics[0].ErrorMessage)
	})
}

// awaitLeaders waits until every partition of topics has a leader that has reached the restored
// records' end. It returns the partitions' end offsets. It omits the partitions that don't get
// ready in time, and adds them to result.
func awaitLeaders(ctx context.Context, client *kgo.Client, topics []*Topic, result *Result) (ends kadm.ListedOffsets, err error) {
	var names []string
	for _, t := range topics {
		names = append(names, t.Name)
	}
	if len(names) == 0 {
		return nil, nil
	}
	var unready []error
	err = retryRequest(ctx, func() (err error) {
		unready = nil
		if ends, err = kadm.NewClient(client).ListEndOffsets(ctx, names...); err != nil {
			return err
		}
		for _, t := range topics {
			for i, partition := range t.Partitions {
				end, listed := ends.Lookup(t.Name, int32(i))
				if !listed && t.Restored {
					continue // the source has got more partitions since the earlier run
				}
				if !listed || end.Err != nil || !t.Restored && end.Offset < partition.End {
					unready = append(unready, fmt.Errorf("%s-%d does not serve its records yet: %v", t.Name, i, cmp.Or[error](end.Err, kerr.OffsetNotAvailable)))
					delete(ends[t.Name], int32(i))
				}
			}
		}
		return errors.Join(unready...)
	})
	if len(unready) == 0 {
		return ends, err
	}
	for _, err := range unready {
		result.failf("Group offsets were not restored, because %v", err)
	}
	return ends, ctx.Err()
}
