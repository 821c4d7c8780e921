package group

import (
	"bytes"

	"github.com/twmb/franz-go/pkg/kbin"

	"odradek/broker/coord"
)

// Past is a machine that only collects one group's committed offsets from a replay.
type Past struct {
	*Machine
	id     string
	prefix []byte // of the keys of its offsets, after their type
}

// NewPast returns a Past for a group.
func NewPast(id string) Past { return Past{New(&Config{}), id, kbin.AppendString(nil, id)} }

func (p Past) selects(r coord.Record) bool {
	return recordType(r) == keyOffsetCommit && bytes.HasPrefix(r.Key[2:], p.prefix)
}

// Replay implements coord.Machine.
func (p Past) Replay(r coord.Record) error {
	if !p.selects(r) {
		return nil
	}
	return p.Machine.Replay(r)
}

// ReplayPending implements coord.Transactional.
func (p Past) ReplayPending(producerID int64, r coord.Record) error {
	if !p.selects(r) {
		return nil
	}
	return p.Machine.ReplayPending(producerID, r)
}

// Each visits the offsets in order, each with the metadata that was committed with it.
func (p Past) Each(visit func(topic string, index int32, offset int64, text string)) {
	p.groupOrNew(p.id).eachOffset(func(topic string, index int32, o offset) { visit(topic, index, o.offset, o.metadata) })
}
