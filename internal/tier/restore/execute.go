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

	"odradek/broker/metadata"
	"odradek/internal/protocol/restored"
	"odradek/internal/tier/backup"
	"odradek/internal/tier/format"
	"odradek/internal/tier/store"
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

// Execute carries out the plan. After an error or an interruption, make a new plan and execute it.
//
// Settings come first, so that topics never run with the wrong defaults. Quotas and ACLs come last,
// because they can slow down or lock out the operator.
func (p *Plan) Execute(ctx context.Context, target Target) (*Result, error) {
	if len(p.Problems) > 0 {
		return nil, fmt.Errorf("the restore is not possible: %s", strings.Join(p.Problems, " "))
	}
	client, result := target.Client, &Result{}
	c := &copier{from: p.from, to: target.Store}
	if target.Store == nil {
		c.to, c.sameStore = p.from, true
	}
	series, err := checkStore(ctx, client, c.to)
	if err != nil {
		return nil, err
	}
	c.copied = p.progress(target.Progress, result)
	for _, step := range []struct {
		what string
		run  func(context.Context, *kgo.Client) error
	}{
		{"settings", p.restoreSettings},
		{"schemas", p.restoreSchemas},
		{"topics", func(ctx context.Context, client *kgo.Client) error {
			return p.restoreTopics(ctx, client, c, series, result)
		}},
		{"group offsets", func(ctx context.Context, client *kgo.Client) error { return p.restoreOffsets(ctx, client, result) }},
		{"users", p.restoreUsers},
		{"quotas", p.restoreQuotas},
		{"ACLs", p.restoreACLs},
	} {
		if err := step.run(ctx, client); err != nil {
			return nil, fmt.Errorf("restore the %s: %w", step.what, err)
		}
	}
	if _, err := backup.Now(ctx, client, backup.Options{SkipUploads: true}, nil); err != nil {
		result.Notes = append(result.Notes, fmt.Sprintf("The restored state will not be saved until the cluster's next periodic backup: %v.", err))
	}
	return result, nil
}

// checkStore verifies that s is the cluster's store, by reading a backup that the cluster has
// written. Otherwise, the restored topics would refer to objects that the brokers can't find.
func checkStore(ctx context.Context, client *kgo.Client, s store.Store) (backup.Series, error) {
	report, err := retried(ctx, func() (*backup.Report, error) { return backup.Now(ctx, client, backup.Options{SkipUploads: true}, nil) })
	if err != nil {
		return backup.Series{}, fmt.Errorf("the target cluster can't write to its store: %w", err)
	}
	_, err = retried(ctx, func() (*backup.Backup, error) { return report.Series.Load(ctx, s, report.Name) })
	if errors.Is(err, store.ErrNotFound) {
		return backup.Series{}, fmt.Errorf("this is not the target cluster's store, because it lacks that cluster's backup; --to gives the store's URL as seen from here: %w", err)
	}
	return report.Series, err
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

func (p *Plan) restoreTopics(ctx context.Context, client *kgo.Client, c *copier, series backup.Series, result *Result) error {
	stored, err := retried(ctx, func() ([]backup.TopicID, error) { return backup.StoredTopics(ctx, c.to, series.ClusterID) })
	if err != nil {
		return err
	}
	for _, t := range p.Topics {
		if t.Restored {
			continue
		}
		id, resumed, err := p.chooseID(ctx, c.to, t, series, stored)
		var tiers []metadata.Tier
		if err == nil {
			tiers, err = c.copyTopic(ctx, t, series.ClusterID, id, resumed)
		}
		if err == nil {
			err = create(ctx, client, t.restoredRequest(id, tiers, p.nextProducerID), false)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", t.Name, err)
		}
		result.Topics++
	}
	return nil
}

// chooseID returns the ID with which an interrupted run has copied some of a topic's objects, or else
// a new one. stored lists the target's topics in its store s.
func (p *Plan) chooseID(ctx context.Context, s store.Store, t *Topic, series backup.Series, stored []backup.TopicID) (id backup.TopicID, resumed bool, err error) {
	for _, id := range stored {
		if !isCopy(id, t.SourceID, t.Name, series) || slices.Contains(p.Target.Deleted, id) {
			continue
		}
		// An empty prefix may be that of a topic that was restored, deleted and purged.
		objects, err := retried(ctx, func() (map[string]int64, error) {
			return store.Sizes(ctx, s, format.TopicPrefix(series.ClusterID, metadata.UUID(id)))
		})
		if err != nil || len(objects) > 0 {
			return id, true, err
		}
	}
	return newCopyID(t.SourceID, t.Name, series), false, nil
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

// validateTopics asks the target whether it would create the topics.
func (p *planner) validateTopics(ctx context.Context) error {
	for _, t := range p.Topics {
		if _, exists := p.cluster.topics[t.Name]; exists || p.Target.StoreURL == "" {
			continue
		}
		// Active tiers make the target check that the settings allow the records to be restored.
		tiers := make([]metadata.Tier, len(t.Partitions))
		for i, partition := range t.Partitions {
			tiers[i] = metadata.Tier{Active: partition.End > 0, Start: partition.End}
		}
		want := t.restoredRequest(newCopyID(t.SourceID, t.Name, p.Target.Series), tiers, 0)
		err := create(ctx, p.client, want, true)
		if known, ok := errors.AsType[*kerr.Error](err); ok && !known.Retriable {
			p.problemf("%s: the target rejects the topic: %v.", t.Name, err)
		} else if err != nil {
			return fmt.Errorf("validate topic %s: %w", t.Name, err)
		}
	}
	return nil
}

// awaitLeaders waits until every partition of the plan has a leader that has reached the restored
// records' end. It returns the partitions' end offsets.
func (p *Plan) awaitLeaders(ctx context.Context, client *kgo.Client) (ends kadm.ListedOffsets, err error) {
	var names []string
	for _, t := range p.Topics {
		names = append(names, t.Name)
	}
	if len(names) == 0 {
		return nil, nil
	}
	err = retryRequest(ctx, func() (err error) {
		if ends, err = kadm.NewClient(client).ListEndOffsets(ctx, names...); err != nil {
			return err
		}
		for _, t := range p.Topics {
			for i, partition := range t.Partitions {
				end, listed := ends.Lookup(t.Name, int32(i))
				if !listed && t.Restored {
					continue // the source has got more partitions since the earlier run
				}
				if !listed || end.Err != nil || !t.Restored && end.Offset < partition.End {
					return fmt.Errorf("%s-%d does not serve its records yet: %w", t.Name, i, cmp.Or[error](end.Err, kerr.OffsetNotAvailable))
				}
			}
		}
		return nil
	})
	return ends, err
}
