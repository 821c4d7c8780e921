package findings

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"

	"odradek/chaos/apps/traffic"
)

// A Selector selects the records with a key in all topics or, if Key is empty, the records that
// were ever at one offset.
type Selector struct {
	Key       string
	Partition traffic.Partition
	Offset    int64
}

var positionPattern = regexp.MustCompile(`^([a-zA-Z0-9._-]+)/([0-9]+)@([0-9]+)$`)

// ParseSelector parses TOPIC/PARTITION@OFFSET. Any other text is a key, which may be quoted like a
// Go string, as findings print it.
func ParseSelector(text string) (Selector, error) {
	if parts := positionPattern.FindStringSubmatch(text); parts != nil {
		index, indexErr := strconv.ParseInt(parts[2], 10, 32)
		offset, offsetErr := strconv.ParseInt(parts[3], 10, 64)
		if indexErr != nil || offsetErr != nil {
			return Selector{}, fmt.Errorf("the partition or offset of %s is out of range", text)
		}
		return Selector{Partition: traffic.Partition{Topic: parts[1], Index: int32(index)}, Offset: offset}, nil
	}
	if key, err := strconv.Unquote(text); err == nil && text[0] == '"' {
		text = key
	}
	if text == "" {
		return Selector{}, errors.New("must be a key or TOPIC/PARTITION@OFFSET, got an empty string")
	}
	return Selector{Key: text}, nil
}

// String returns the selector in the format of ParseSelector.
func (s Selector) String() string {
	if s.Key != "" {
		return strconv.Quote(s.Key)
	}
	return fmt.Sprintf("%s/%d@%d", s.Partition.Topic, s.Partition.Index, s.Offset)
}

// Follow returns the complete story of the selected records in time order, or nil if there are none.
func Follow(log *traffic.Log, selector Selector) []traffic.Step {
	x := newIndex(log)
	sends, records := x.selected(selector)
	// Outside Kafka, any field may hold the key.
	external := x.externalSteps(func(_ string, r traffic.Record) bool {
		return selector.Key != "" && slices.Contains(slices.Collect(maps.Values(allFields(r))), selector.Key)
	})
	return x.newStory(sends, records, external...).all()
}

// selected returns the attempts and the stored records that a selector matches.
func (x *index) selected(selector Selector) (sends []*send, records []*stored) {
	if key := []byte(selector.Key); len(key) > 0 {
		for _, t := range x.sortedTopics {
			for _, p := range t.partitions {
				for _, list := range [][]*stored{p.committed, p.aborted} {
					for _, r := range list {
						if bytes.Equal(r.content.key, key) {
							records = append(records, r)
						}
					}
				}
			}
		}
		return x.sendsWhere(func(s *send) bool { return bytes.Equal(s.content.key, key) }), records
	}
	p := x.partitions[selector.Partition]
	if p == nil {
		return nil, nil
	}
	if r := p.at[selector.Offset]; r != nil {
		records = append(records, r)
	}
	for _, s := range p.topic.sends {
		if s.partition == p && s.offset == selector.Offset {
			sends = append(sends, s.attempts()...)
		}
	}
	// An attempt without a response has an offset only in the fetches.
	for _, f := range p.fetches {
		for _, r := range f.Records {
			if r.Offset != selector.Offset {
				continue
			}
			if c := x.content(p.topic, r); !c.deliberate {
				sends = append(sends, c.sends...)
			}
		}
	}
	return sends, records
}
