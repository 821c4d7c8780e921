package restore

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"golang.org/x/sync/errgroup"

	"odradek/broker/tier/backup"
	"odradek/broker/tier/format"
	"odradek/broker/tier/store"
)

// checkOptionsHold reports the options that a topic of an earlier run does not have. A restore never
// changes an existing topic, so it can't apply them.
func (p *planner) checkOptionsHold(ctx context.Context, t *Topic) error {
	report := func(option, command string) {
		text := fmt.Sprintf("%s is not applied to %s, because an earlier run has created it. Use `odradek %s`, or delete the topic and repeat the command.", option, t.Name, command)
		p.Missing, p.permanent = append(p.Missing, text), append(p.permanent, text)
	}
	if want := int(p.options.ReplicationFactor); want > 0 && want != p.cluster.replicas[t.Name] {
		report(fmt.Sprint("--replication-factor ", want), "reassign")
	}
	if len(p.options.Settings) == 0 {
		return nil
	}
	var current kadm.ResourceConfig
	err := retryRequest(ctx, func() error {
		described, err := kadm.NewClient(p.client).DescribeTopicConfigs(ctx, t.Name)
		if err == nil {
			current, err = described.On(t.Name, func(c *kadm.ResourceConfig) error { return c.Err })
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("describe it in the target cluster: %w", err)
	}
	normalize := func(value string) string { return strings.ToLower(strings.ReplaceAll(value, " ", "")) }
	for _, key := range slices.Sorted(maps.Keys(p.options.Settings)) {
		want := p.options.Settings[key]
		if !slices.ContainsFunc(current.Configs, func(c kadm.Config) bool { return c.Key == key && normalize(c.MaybeValue()) == normalize(want) }) {
			report("--config "+key+"="+want, "config --alter")
		}
	}
	return nil
}

// noteEarlierLosses lists the offsets that an earlier run has left out of t. losses holds the errors
// of loadPartition, by partition. As in that run, a loss is no failure.
func (p *planner) noteEarlierLosses(ctx context.Context, t *Topic, losses []error) {
	restored := make([][]format.Range, len(losses))
	var loads errgroup.Group
	loads.SetLimit(storeRequests)
	for i := 0; i < len(losses) && slices.Contains(p.targetTopics, t.existingID); i++ {
		loads.Go(func() error {
			m, err := retried(ctx, func() (*format.Manifest, error) {
				return newestManifest(ctx, p.to, t.existingID.Partition(p.Target.Series.ClusterID, i))
			})
			if err == nil {
				restored[i] = m.Restored
			}
			return err
		})
	}
	if err := loads.Wait(); err != nil {
		t.remarks.warnf("The offsets that %s was restored without are unknown: %v.", t.Name, err)
	}
	for i, loss := range losses {
		lacking := subtract([]format.Range{{Start: t.Partitions[i].Start, End: t.Partitions[i].End}}, restored[i])
		if restored[i] != nil && len(lacking) > 0 {
			t.remarks.missf("%s-%d: the offsets %s, which the earlier run has not restored.", t.Name, i, describeRanges(lacking))
		} else if restored[i] == nil && loss != nil { // no manifest says what was restored
			t.remarks.missf("%s-%d may lack what its source lacks: %s.", t.Name, i, strings.ReplaceAll(loss.Error(), "\n", "; "))
		}
		if n, source := len(restored[i]), &t.Partitions[i]; n > 0 && source.orphans > 0 && restored[i][n-1].End <= source.End {
			t.remarks.missf("%s-%d: the offsets from %d on, which no manifest lists and the earlier run has not restored.", t.Name, i, source.End)
		}
	}
}

// DeletedSince is part of each shortfall that is about records which the target itself has deleted.
const DeletedSince = "retention or a client has deleted since"

// Shortfalls describes the records that the source's store has, and that the topics of an earlier run
// lack. Unlike Execute, it does not download their copies. to is as Target.Store.
func (p *Plan) Shortfalls(ctx context.Context, to store.Store) ([]string, error) {
	if to == nil {
		to = p.from
	} else {
		to = store.WithBackoff(to)
	}
	names, err := p.Target.Series.List(ctx, to)
	if err != nil {
		return nil, err
	}
	current, _, err := p.Target.Series.FirstIntact(ctx, to, names)
	if err != nil {
		return nil, err
	} else if current == nil {
		return nil, errors.New("the store has no backup of the target cluster; --to gives its store's URL as seen from here")
	}
	return p.shortfalls(ctx, to, current, false)
}

// shortfalls implements Shortfalls. current is the target's newest backup. With records, it downloads
// the copies, because the source may be removed next.
func (p *Plan) shortfalls(ctx context.Context, to store.Store, current *backup.Backup, records bool) (found []string, err error) {
	for _, t := range p.Topics {
		if !t.Restored {
			continue
		}
		states := make([]backup.Partition, len(t.Partitions))
		if i := slices.IndexFunc(current.Topics, func(each backup.Topic) bool { return each.ID == t.existingID }); i >= 0 {
			copy(states, current.Topics[i].Partitions)
		}
		results := make([][]string, len(t.Partitions))
		var checks errgroup.Group
		checks.SetLimit(storeRequests)
		for i, state := range states {
			checks.Go(func() (err error) {
				if results[i], err = p.compare(ctx, &t.Partitions[i], to, t.existingID.Partition(p.Target.Series.ClusterID, i), state, records); err != nil {
					return fmt.Errorf("compare %s-%d with its source: %w", t.Name, i, err)
				}
				return nil
			})
		}
		if err := checks.Wait(); err != nil {
			return nil, err
		}
		for i, result := range results {
			for _, text := range result {
				found = append(found, fmt.Sprintf("%s-%d %s A restore can't add records to an existing topic: "+
					"use --topic %s --as NAME, or delete %s and repeat the command, which loses the records that were written to it since.", t.Name, i, text, t.SourceID, t.Name))
			}
		}
	}
	return found, nil
}

// compare describes what the copy of source lacks. state is the copy's in the target's backup.
func (p *Plan) compare(ctx context.Context, source *Partition, to store.Store, copied format.Partition, state backup.Partition, records bool) (found []string, err error) {
	wanted := format.Range{Start: source.Start, End: source.End}
	if p.allowMissing && source.orphans > 0 {
		wanted.End = math.MaxInt64
	}
	if wanted.Start >= wanted.End {
		return nil, nil
	}
	v, err := retried(ctx, func() (*backup.Verification, error) { return backup.VerifyPartition(ctx, to, copied, state, records) })
	if err != nil {
		return nil, err
	} else if len(v.Problems) > 0 {
		return []string{fmt.Sprintf("is damaged in the target's store, so keep the source (problem 1 of %d: %s).", len(v.Problems), v.Problems[0])}, nil
	}
	m, err := retried(ctx, func() (*format.Manifest, error) { return newestManifest(ctx, to, copied) })
	if err != nil {
		return nil, err
	}
	restored := m.Restored
	if restored == nil { // an earlier release has restored it, or its leader has rebuilt the manifest
		restored = []format.Range{{Start: m.Start, End: m.End}}
	}
	if deleted := intersect(restored, []format.Range{{Start: wanted.Start, End: min(wanted.End, max(m.Start, state.Start))}}); len(deleted) > 0 {
		found = append(found, fmt.Sprintf("lacks the offsets %s, which %s they were restored; --config retention.ms=-1 --config retention.bytes=-1 keeps them in a new topic.", describeRanges(deleted), DeletedSince))
	}
	lacking := subtract([]format.Range{wanted}, restored)
	if len(lacking) == 0 {
		return found, nil
	}
	// A listing does not show whether an object is still corrupt.
	saved := source.saved
	saved.Start = lacking[0].Start
	intact, err := loadPartition(ctx, p.from, source.source, saved, p.Backup.TimeMs(), earlierRun{}, true)
	if err != nil && !errors.Is(err, errIncomplete) {
		return nil, err
	}
	if lacking = intersect(lacking, intact.ranges()); len(lacking) > 0 {
		found = append(found, fmt.Sprintf("was restored without the offsets %s, which the store now has.", describeRanges(lacking)))
	}
	return found, nil
}

// newestManifest returns the manifest of a partition of the target. It is empty if there is none.
func newestManifest(ctx context.Context, s store.Store, p format.Partition) (*format.Manifest, error) {
	sizes, err := store.Sizes(ctx, s, p.Prefix())
	if err != nil {
		return nil, err
	}
	m, loss, err := chooseManifest(ctx, s, p, backup.Partition{}, sizes)
	if m == nil {
		return &format.Manifest{}, errors.Join(loss, err)
	}
	return m, nil
}

func describeRanges(ranges []format.Range) string {
	var parts []string
	for _, r := range ranges {
		parts = append(parts, gap{r.Start, r.End}.String())
	}
	return strings.Join(parts, ", ")
}

// ranges returns the offsets that p restores.
func (p *Partition) ranges() []format.Range {
	if p.manifest == nil {
		return nil
	}
	var lost []format.Range
	for _, g := range p.gaps {
		lost = append(lost, format.Range{Start: g.from, End: g.end})
	}
	return subtract([]format.Range{{Start: p.Start, End: p.End}}, lost)
}

// subtract returns the offsets of ranges that are not in removed. Both are in order.
func subtract(ranges, removed []format.Range) (rest []format.Range) {
	for _, r := range ranges {
		for _, cut := range removed {
			if end := min(cut.Start, r.End); r.Start < end {
				rest = append(rest, format.Range{Start: r.Start, End: end})
			}
			r.Start = max(r.Start, cut.End)
		}
		if r.Start < r.End {
			rest = append(rest, r)
		}
	}
	return rest
}

// intersect returns the offsets that are in both a and b. Both are in order.
func intersect(a, b []format.Range) []format.Range { return subtract(a, subtract(a, b)) }
