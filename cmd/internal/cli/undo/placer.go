package undo

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/protocol/changes"
)

const (
	// targetOffsets is how many of the last offsets of each partition of the target are searched for keys.
	targetOffsets = 100_000
	// sampleBytesMax limits the memory for the keys that show the target's partitioners, and
	// trackedBytesMax that for the keys of the source. Each key takes keyOverhead besides its bytes.
	sampleBytesMax  = 32 << 20
	trackedBytesMax = 256 << 20
	keyOverhead     = 128
)

// keyState is what is known about a key of the source.
type keyState struct {
	// homes holds the partitions of the target that have the key.
	homes    []int32
	latestMs int64
	// last is the partition of the source with the key's last record, and to the one chosen in the target.
	last, to int32
	// spread is set if several partitions of the source have the key, and unordered if the timestamps
	// don't confirm the order in which they are merged.
	spread, unordered bool
}

// keyPlacer finds the target's partition for each key of the source. A key goes where the target has it,
// unless its producers have moved on to another partition. Only other keys need a partitioner.
//
// The target can't be read until the topics are exchanged, when it is too late to refuse. So every key
// gets a partition, whatever the target holds.
type keyPlacer struct {
	*appender
	partitions       int // of the target
	sourcePartitions int
	keys             map[string]*keyState
	trackedBytes     int
	// inUse names the partitioners of the producers or, unless certain is set, those that may be.
	inUse   []string
	certain bool
	// fallback places the keys that are not tracked. If it is nil, they keep their partition numbers.
	fallback partitioner
}

// observe takes note of a record of the source, in the order of the append. It ignores empty keys, which
// librdkafka spreads.
func (p *keyPlacer) observe(r *kgo.Record) {
	if len(r.Key) == 0 || p.partitions == 1 && p.sourcePartitions == 1 {
		return
	}
	k, ms := p.keys[string(r.Key)], r.Timestamp.UnixMilli()
	if k == nil {
		if p.trackedBytes += len(r.Key) + keyOverhead; p.trackedBytes <= trackedBytesMax {
			p.keys[string(r.Key)] = &keyState{last: r.Partition, latestMs: ms}
		}
		return
	}
	if r.Partition != k.last {
		k.spread, k.unordered = true, k.unordered || ms <= k.latestMs
	}
	k.last, k.latestMs = r.Partition, max(k.latestMs, ms)
}

// readTarget finds the homes of the keys, and the partitioners in use. It reports whether it has read all records.
func (p *keyPlacer) readTarget(ctx context.Context) (complete bool, err error) {
	topic := p.source.DisplacedFrom
	starts, _, err := p.bounds(ctx, topic)
	if err != nil {
		return false, err
	}
	stable, err := kadm.NewClient(p.client).ListCommittedOffsets(ctx, topic) // an open transaction would block the read
	if err := cmp.Or(err, stable.Error()); err != nil {
		return false, err
	}
	complete = true
	sample := map[placement]bool{}
	for index := range int32(p.partitions) {
		end, room := stable[topic][index].Offset, sampleBytesMax/p.partitions
		complete = complete && end-starts[index].Offset <= targetOffsets
		for r := (reader{client: p.client, topic: topic, index: index, next: max(starts[index].Offset, end-targetOffsets), end: end, fetchBytes: chunkBytes}); r.next < end; {
			if err := r.advance(ctx); err != nil {
				return false, err
			}
			for _, record := range r.records {
				if k := p.keys[string(record.Key)]; k != nil && !slices.Contains(k.homes, index) {
					k.homes = append(k.homes, index)
				}
				if at := (placement{string(record.Key), index}); at.key != "" && room > 0 && !sample[at] {
					sample[at], room = true, room-len(at.key)-keyOverhead
				}
			}
		}
	}
	p.inUse, p.certain = findPartitioners(slices.Collect(maps.Keys(sample)), p.partitions)
	return complete, nil
}

// addSourcePartitioners adds the partitioners that the source shows. A target that has grown may have few
// keys that were placed at its present size.
func (p *keyPlacer) addSourcePartitioners() {
	if p.sourcePartitions == 1 {
		return
	}
	var sample []placement
	for key, k := range p.keys {
		sample = append(sample, placement{key, k.last})
	}
	switch names, certain := findPartitioners(sample, p.sourcePartitions); {
	case certain && p.certain:
		p.inUse = append(p.inUse, slices.DeleteFunc(names, func(name string) bool { return slices.Contains(p.inUse, name) })...)
	case certain || len(p.inUse) == 0:
		p.inUse, p.certain = names, certain
	}
}

// decide places the keys, and adds what contradicts that to the plan.
func (p *keyPlacer) decide(ctx context.Context) error {
	to := p.source.DisplacedFrom
	p.fallback = partitioners[p.partitioner]
	if len(p.keys) > 0 && p.partitions > 1 {
		complete, err := p.readTarget(ctx)
		if err != nil {
			return fmt.Errorf("read the keys of %s: %w", to, err)
		}
		p.addSourcePartitioners()
		if err := p.placeKeys(ctx); err != nil {
			return err
		}
		if !complete {
			addf(&p.Notes, "Only the last %d offsets of each partition of %s were searched for keys.", targetOffsets, to)
		}
	}
	return nil
}

// checkSource adds the conflicts that the source's keys show by themselves.
func (p *keyPlacer) checkSource() error {
	from, to, keeps := p.source.currentName(), p.source.DisplacedFrom, p.partitioner == keepNumbers
	if keeps && p.sourcePartitions > p.partitions {
		return fmt.Errorf("the records can't keep their partition numbers, because %s has only %d of the %d partitions", to, p.partitions, p.sourcePartitions)
	}
	if spread := p.keysWhere(func(k *keyState) bool { return k.spread }); len(spread) > 0 && keeps {
		p.addRecordConflict("If the records keep their partition numbers, %s has %s in several partitions.", to, describeKeys(spread))
	}
	if unordered := p.keysWhere(func(k *keyState) bool { return k.unordered }); len(unordered) > 0 && !keeps {
		p.addRecordConflict("The order of the records can't be determined for %s: they are in several partitions of %s, and their timestamps are equal or out of order.", describeKeys(unordered), from)
	}
	if p.trackedBytes > trackedBytesMax {
		p.addRecordConflict("%s has too many keys to check the order and the partition of each. Those after the first %d are placed like keys that %s does not have.", from, len(p.keys), to)
	}
	return nil
}

func (p *keyPlacer) placeKeys(ctx context.Context) error {
	to, equal := p.source.DisplacedFrom, p.sourcePartitions == p.partitions
	if p.partitioner == keepNumbers {
		if split := p.keysWhere(func(k *keyState) bool { return len(k.homes) > 0 && !slices.Contains(k.homes, k.last) }); len(split) > 0 && !equal {
			p.addRecordConflict("If the records keep their partition numbers, %s has %s in several partitions.", to, describeKeys(split))
		}
		addf(&p.Notes, "The records keep their partition numbers.")
		return nil
	}
	var unknown []string
	confirmed, refuted := false, !equal
	for key, k := range p.keys {
		if len(k.homes) == 0 {
			unknown = append(unknown, key)
		} else {
			k.to = p.placeKnown(key, k)
		}
		confirmed, refuted = confirmed || len(k.homes) > 0, refuted || k.spread || len(k.homes) > 0 && k.to != k.last
	}
	if err := p.placeUnknown(ctx, unknown, confirmed && !refuted); err != nil {
		return err
	}
	if equal && len(p.keysWhere(func(k *keyState) bool { return k.spread || k.to != k.last })) == 0 {
		addf(&p.Notes, "The records keep their partition numbers, as the producers of %s have chosen them.", to)
		return nil
	}
	if p.fallback == nil && len(p.inUse) > 0 {
		p.fallback = partitioners[p.inUse[0]]
	}
	note := fmt.Sprintf("%d keys go to the partition in which %s has them, or to which their producers have moved them", len(p.keys)-len(unknown), to)
	if len(unknown) > 0 {
		note += fmt.Sprintf(", and %d others are placed by %s", len(unknown), cmp.Or(p.partitioner, strings.Join(p.inUse, " or "), "their partition numbers"))
	}
	addf(&p.Notes, "%s.", note)
	return nil
}

// placeKnown returns the partition for a key that the target has. If the target has grown, the key may be
// in several partitions, or in one that its producers no longer choose. Its newer records then belong
// where they write now, as if the topic had never been deleted.
func (p *keyPlacer) placeKnown(key string, k *keyState) int32 {
	choices, equal := p.choices(key), p.sourcePartitions == p.partitions
	current := slices.DeleteFunc(slices.Clone(k.homes), func(home int32) bool { return !slices.Contains(choices, home) })
	moved := len(current) == 0 && equal && slices.Contains(choices, k.last)
	if len(current) == 0 {
		current = k.homes
	}
	switch {
	case len(current) == 1 && !moved:
	case p.partitioner != "":
		return p.fallback([]byte(key), p.partitions)
	case moved || equal && slices.Contains(current, k.last):
		return k.last
	case len(choices) == 1:
		return choices[0]
	}
	return current[0]
}

// placeUnknown places the keys that the target lacks. agrees is set if the other keys all stay in their
// partitions. Equal numbers of partitions alone prove nothing, because the source may have had fewer at first.
func (p *keyPlacer) placeUnknown(ctx context.Context, keys []string, agrees bool) error {
	equal := p.sourcePartitions == p.partitions
	var unexplained []string
	for _, key := range keys {
		switch k, choices := p.keys[key], p.choices(key); {
		case p.partitioner != "":
			k.to = p.fallback([]byte(key), p.partitions)
		case equal && slices.Contains(choices, k.last):
			k.to = k.last
		case len(choices) == 1 && (p.certain || !equal) && p.fitsSource(key, k.last):
			k.to = choices[0]
		default:
			unexplained = append(unexplained, key)
		}
	}
	if len(unexplained) == 0 {
		return nil
	}
	if fixed, err := p.hasFixedSize(ctx); err != nil {
		return err
	} else if !agrees && !(equal && fixed) {
		return p.guess(unexplained)
	}
	for _, key := range keys { // another partitioner is at work
		p.keys[key].to = p.keys[key].last
	}
	return nil
}

// hasFixedSize reports whether the history shows that the source has always had its number of partitions.
func (p *keyPlacer) hasFixedSize(ctx context.Context) (bool, error) {
	history, err := changes.Read(ctx, p.client, changes.Query{Kinds: []changes.Kind{changes.Topic}, Name: p.source.DisplacedFrom})
	has := func(actions ...changes.Action) bool {
		return slices.ContainsFunc(history.Changes, func(c changes.Change) bool { return c.TopicID == p.source.ID && slices.Contains(actions, c.Action) })
	}
	return has(changes.Create, changes.AutoCreate) && !has(changes.AddPartitions), err
}

// guess places keys whose partitioner is unknown, and makes the undo fail at its end. If no producer is
// held yet, it fails now instead.
func (p *keyPlacer) guess(keys []string) error {
	doubt := fmt.Sprintf("%s lacks %s, and its other keys don't show their partitioner", p.source.DisplacedFrom, describeKeys(keys))
	if !p.held {
		return fmt.Errorf("%s. Choose it with --partitioner: %s", doubt, partitionerChoices)
	}
	name := likeliestPartitioner
	if len(p.inUse) > 0 && !slices.Contains(p.inUse, name) {
		name = p.inUse[0]
	}
	for _, key := range keys {
		p.keys[key].to = partitioners[name]([]byte(key), p.partitions)
	}
	addf(&p.Unreverted, "%s. They are placed by %s, so a producer with another partitioner writes their later records elsewhere.", doubt, name)
	return nil
}

// choices returns the distinct partitions of the target that the partitioners in use choose for a key.
func (p *keyPlacer) choices(key string) (choices []int32) {
	for _, name := range p.inUse {
		if index := partitioners[name]([]byte(key), p.partitions); !slices.Contains(choices, index) {
			choices = append(choices, index)
		}
	}
	return choices
}

// fitsSource reports whether a partitioner in use chooses this partition at a size that the source may have had.
func (p *keyPlacer) fitsSource(key string, index int32) bool {
	for n := int(index) + 1; n <= p.sourcePartitions; n++ {
		if slices.ContainsFunc(p.inUse, func(name string) bool { return partitioners[name]([]byte(key), n) == index }) {
			return true
		}
	}
	return false
}

func (p *keyPlacer) keysWhere(matches func(*keyState) bool) (keys []string) {
	for key, k := range p.keys {
		if matches(k) {
			keys = append(keys, key)
		}
	}
	return keys
}

func describeKeys(keys []string) string {
	if len(keys) == 1 {
		return fmt.Sprintf("the key %.60q", keys[0])
	}
	return fmt.Sprintf("%d keys (such as %.60q)", len(keys), slices.Min(keys))
}

// place returns the target's partition for a record of the source.
func (p *keyPlacer) place(r *kgo.Record) int32 {
	if k := p.keys[string(r.Key)]; k != nil && p.partitioner != keepNumbers {
		return k.to
	} else if r.Key != nil && p.fallback != nil {
		return p.fallback(r.Key, p.partitions)
	}
	return r.Partition % int32(p.partitions)
}
