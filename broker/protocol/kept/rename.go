package kept

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strings"

	"odradek/broker/metadata"
	"odradek/broker/protocol/changes"
	"odradek/broker/protocol/topicname"
)

// A topic is renamed by deleting and restoring it in one batch. That happens when a restored topic
// gets its name back. The newer topic that had the name is then displaced:
//
//   - Its name is the result of DisplacedName.
//   - The ACLs of its former name still apply to it, also while it is kept after a deletion.
//   - It accepts no records, because producers that address it by ID would never leave it.
//   - Its records are pending until a client reports that it has appended them. A deletion does not
//     imply that, because tools delete the topics that they don't know.

const displacedInfix = "-replaced-"

// NeutralBase starts the name of a displaced topic. A consumer that subscribes to orders.* would also
// read orders-replaced-ID, and Java's stalls for minutes when such a topic is deleted.
const NeutralBase = "_odradek"

// DisplacedBase returns the start of the name that a topic gets when it cedes its name. An internal
// topic keeps its name there, by which tools know to ignore it.
func DisplacedBase(name string) string {
	if metadata.HoldsGroupState(name) || name == metadata.SchemasTopic {
		return name
	}
	return NeutralBase
}

// DisplacedName returns the name of a displaced topic, given the result of DisplacedBase.
func DisplacedName(base string, id metadata.UUID) string {
	suffix := fmt.Sprintf("%s%x", displacedInfix, id[:4])
	return base[:min(len(base), topicname.BytesMax-len(suffix))] + suffix
}

// IsDisplaced reports whether an existing topic is displaced. It allocates nothing for ordinary names.
func IsDisplaced(img *metadata.Image, topic *metadata.Topic) bool {
	return strings.Contains(topic.Name, displacedInfix) && Find(img, topic.ID).DisplacedFrom() != ""
}

// WouldBeDisplaced reports whether a kept topic is displaced if it is restored under a name. That is
// for a topic that had its name only between two deletions.
func (t Topic) WouldBeDisplaced(img *metadata.Image, name string) bool {
	matches := name == DisplacedName(t.Name(), t.ID) || name == DisplacedName(DisplacedBase(t.Name()), t.ID)
	return img.Level() >= metadata.Level46 && t.DisplacedFrom() == "" && matches
}

// DisplacedFrom returns the name that the topic has ceded, or "".
func (t Topic) DisplacedFrom() string { return t.keys["displaced.from"] }

// DisplacedRecords returns the records that set DisplacedFrom.
func (t Topic) DisplacedRecords(from string) []metadata.Record {
	if from == "" {
		return t.remove("displaced.")
	}
	return []metadata.Record{t.set("displaced.from", from)}
}

// DisplacedBy returns the ID of the topic that got the name, or "" if that is unknown.
func (t Topic) DisplacedBy() string { return t.keys["displaced.by"] }

// DisplacedByRecord returns the record that sets DisplacedBy.
func (t Topic) DisplacedByRecord(id metadata.UUID) metadata.Record {
	return t.set("displaced.by", metadata.FormatID(id))
}

// Claim returns the claim of the last append, or nil.
func (t Topic) Claim() (claim *changes.Claim) {
	if json.Unmarshal([]byte(t.keys["displaced.claim"]), &claim) != nil {
		return nil
	}
	return claim
}

// ClaimRecord returns the record that sets Claim.
func (t Topic) ClaimRecord(claim changes.Claim) metadata.Record {
	return t.set("displaced.claim", string(changes.Encode(claim)))
}

// DisplacedMs returns the time at which a displaced topic ceded its name.
func (t Topic) DisplacedMs() int64 { return cmp.Or(t.number("displaced.ms"), t.DeletedMs()) }

// IsAppended reports whether a displaced topic's records have been appended.
func (t Topic) IsAppended() bool { return t.DisplacedFrom() != "" && t.keys["displaced.done"] != "" }

// AppendedRecord returns the record that sets IsAppended.
func (t Topic) AppendedRecord() metadata.Record { return t.set("displaced.done", true) }

// CarryOverRecords returns the records that preserve a displaced topic's state when it is deleted.
func (t Topic) CarryOverRecords() []metadata.Record {
	if t.DisplacedFrom() == "" {
		return nil
	}
	records := append(t.DisplacedRecords(t.DisplacedFrom()), t.set("displaced.ms", t.DisplacedMs()))
	for _, key := range []string{"displaced.by", "displaced.claim", "displaced.done"} {
		if value := t.keys[key]; value != "" {
			records = append(records, t.set(key, value))
		}
	}
	if t.WasMirror() {
		records = append(records, t.FormerMirrorRecord())
	}
	return records
}

// IsRenamed reports whether the deletion was only a change of the topic's name.
func (t Topic) IsRenamed() bool { return t.keys["renamed"] != "" }

// RenamedRecord returns the record that sets IsRenamed.
func (t Topic) RenamedRecord() metadata.Record { return t.set("renamed", true) }

// WasMirror reports whether the topic stopped being a mirror topic when it got another name.
func (t Topic) WasMirror() bool { return t.keys["former.mirror"] != "" }

// FormerMirrorRecord returns the record that sets WasMirror.
func (t Topic) FormerMirrorRecord() metadata.Record { return t.set("former.mirror", true) }
