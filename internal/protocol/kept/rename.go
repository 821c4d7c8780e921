package kept

import (
	"fmt"
	"strings"

	"odradek/broker/metadata"
	"odradek/internal/protocol/topicname"
)

// A topic is renamed by deleting and restoring it in one batch. That happens when a restored topic
// gets its name back. The newer topic that had the name is then displaced:
//
//   - Its name is the result of DisplacedName.
//   - The ACLs of its former name still apply to it, also while it is kept after a deletion.
//   - It accepts no records, because producers that address it by ID would never leave it.

const displacedInfix = "-replaced-"

// DisplacedName returns the name that a topic gets when it cedes its name.
func DisplacedName(name string, id metadata.UUID) string {
	suffix := fmt.Sprintf("%s%x", displacedInfix, id[:4])
	return name[:min(len(name), topicname.BytesMax-len(suffix))] + suffix
}

// IsDisplaced reports whether an existing topic is displaced. It allocates nothing for ordinary names.
func IsDisplaced(img *metadata.Image, topic *metadata.Topic) bool {
	return strings.Contains(topic.Name, displacedInfix) && Find(img, topic.ID).DisplacedFrom() != ""
}

// WouldBeDisplaced reports whether a kept topic is displaced if it is restored under a name. That is
// for a topic that had its name only between two deletions.
func (t Topic) WouldBeDisplaced(img *metadata.Image, name string) bool {
	return img.Level() >= metadata.Level46 && t.DisplacedFrom() == "" && name == DisplacedName(t.Name(), t.ID)
}

// DisplacedFrom returns the name that the topic has ceded, or "".
func (t Topic) DisplacedFrom() string { return t.keys["displaced.from"] }

// DisplacedRecords returns the records that set DisplacedFrom.
func (t Topic) DisplacedRecords(from string) []metadata.Record {
	if from == "" {
		return t.remove("displaced.from")
	}
	return []metadata.Record{t.set("displaced.from", from)}
}

// IsRenamed reports whether the deletion was only a change of the topic's name.
func (t Topic) IsRenamed() bool { return t.keys["renamed"] != "" }

// RenamedRecord returns the record that sets IsRenamed.
func (t Topic) RenamedRecord() metadata.Record { return t.set("renamed", true) }

// WasMirror reports whether the topic stopped being a mirror topic when it got another name.
func (t Topic) WasMirror() bool { return t.keys["former.mirror"] != "" }

// FormerMirrorRecord returns the record that sets WasMirror.
func (t Topic) FormerMirrorRecord() metadata.Record { return t.set("former.mirror", true) }
