package operate

import (
	"encoding/json"
	"slices"
	"strings"

	"odradek/broker/config"
)

// The keys that limit the copying of replicas (KIP-73, KIP-113).
const (
	leaderRate       = "leader.replication.throttled.rate"
	followerRate     = "follower.replication.throttled.rate"
	dirRate          = "replica.alter.log.dirs.io.max.bytes.per.second"
	leaderReplicas   = "leader.replication.throttled.replicas"
	followerReplicas = "follower.replication.throttled.replicas"
)

var throttleKeys = []string{leaderRate, followerRate, dirRate, leaderReplicas, followerReplicas}

// allReplicas is the list that throttles every replica of a topic.
const allReplicas = "*"

func isReplicaList(key string) bool { return key == leaderReplicas || key == followerReplicas }

// undoRecord describes the throttles that odradek commands have set on one topic or broker, by
// configuration key. It is stored as JSON in that resource's config.ThrottleUndo setting, in the
// same request that sets the throttles. Another process can therefore remove the throttles if this
// one is killed.
type undoRecord map[string]undoEntry

type undoEntry struct {
	Before *string `json:"before,omitempty"` // the operator's own value; nil if there was none
	Set    string  `json:"set"`
}

// parseUndo decodes a record. It ignores malformed input and keys that are not throttles.
func parseUndo(text string) undoRecord {
	var all undoRecord
	if json.Unmarshal([]byte(text), &all) != nil {
		all = nil
	}
	record := undoRecord{}
	for _, key := range throttleKeys {
		if entry, found := all[key]; found {
			record[key] = entry
		}
	}
	return record
}

// change returns the configuration change that stores the undo record, or deletes it if it is
// empty.
func (u undoRecord) change() configChange {
	if len(u) == 0 {
		return assignment(config.ThrottleUndo, nil)
	}
	text, err := json.Marshal(u)
	if err != nil {
		panic(err) // It holds only strings.
	}
	return assignment(config.ThrottleUndo, new(string(text)))
}

// restored returns the value that a key should have once the throttles set by commands are removed.
// current is its present value. Changes that an operator made after a command set the key are
// preserved.
func (u undoRecord) restored(key string, current *string) *string {
	entry, recorded := u[key]
	switch {
	case !recorded || current == nil:
		return current
	case *current == entry.Set:
		return entry.Before
	case !isReplicaList(key):
		return current
	}
	left := without(splitList(current), entry.added())
	if len(left) == 0 {
		return nil
	}
	return new(strings.Join(left, ","))
}

// added returns the entries that commands have added to a throttled replica list.
func (e undoEntry) added() []string { return without(splitList(&e.Set), splitList(e.Before)) }

// listBytesMax limits a list of replicas. The undo record has up to four lists, and must fit in a
// string of the protocol.
const listBytesMax = 8000

// extendList adds items to a list of replicas, unless it covers all replicas already. A list that
// would be too long is replaced by allReplicas.
func extendList(list *string, items []string) string {
	all := splitList(list)
	if slices.Contains(all, allReplicas) {
		return *list
	}
	all = append(all, items...)
	slices.Sort(all)
	if extended := strings.Join(slices.Compact(all), ","); len(extended) <= listBytesMax {
		return extended
	}
	return allReplicas
}

func splitList(list *string) []string {
	if list == nil {
		return nil
	}
	return strings.FieldsFunc(*list, func(r rune) bool { return r == ',' || r == ' ' })
}
