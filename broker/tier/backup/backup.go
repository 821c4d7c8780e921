// Package backup saves what a cluster needs besides its tiered records: topics, settings, ACLs,
// users, quotas, group offsets and schemas. It also purges the objects of deleted topics,
// verifies a store, and removes the objects of a cluster that no longer exists.
//
// # Objects
//
// A [Backup] is one document (see package format) of kind "backup", with this key:
//
//	CLUSTER/backups/SERIES/VERSION-TIME-RANDOM[-manual][-partial].backup
//
// SERIES is a random ID in the cluster's metadata. A cluster that is rebuilt with the same cluster
// ID starts a new series, and only ever deletes backups of its own. VERSION is the metadata version
// and TIME the Unix time in milliseconds, both with leading zeros, so that the newest backup has the
// greatest name even if the brokers' clocks differ. Neither is ever lower than in the greatest existing
// name, because the metadata version decreases if a cluster's disks are rolled back.
//
// # Order
//
// A manual backup reads the group offsets, then uploads the records, and then reads the schemas and
// the metadata. So it has the output of everything that a group had committed, and the schema of
// every record. In the opposite order, a restored group could skip input whose output was lost.
//
// A periodic backup uploads nothing. Every backup therefore reads the partitions' high watermarks
// after the group offsets. A restore uses those offsets only if its records reach that far ([Ends]).
package backup

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"odradek/broker/config"
	"odradek/broker/metadata"
	"odradek/broker/tier/format"
)

// Backup is the content of a backup object.
type Backup struct {
	// Name is the name of the object. Saving and loading set it.
	Name      Name   `json:"-"`
	ClusterID string `json:"cluster_id"`
	// IntervalMs is the remote.backup.interval.ms of the broker that made the backup, or 0.
	IntervalMs int64 `json:"interval_ms,omitempty"`
	// Gaps lists what could not be read when the backup was made, or did not fit.
	Gaps []Gap `json:"gaps,omitempty"`
	// HasWritten is false in the backups of 0.8.0 and earlier releases, which lack Partition.Written.
	HasWritten bool `json:"has_written,omitempty"`

	// Topics omits the coordinators' internal topics. Deleted topics follow the others.
	Topics []Topic `json:"topics"`
	// TopicDefaults holds the values of [RetentionKeys] for topics that do not set them. They may
	// come from the brokers' files, which are not saved.
	TopicDefaults map[string]string `json:"topic_defaults"`
	// Settings holds the dynamic settings of all brokers, of groups, and of client metrics.
	Settings []Settings `json:"settings,omitempty"`
	// Omitted names the cluster-wide settings that were left out because they are secret.
	Omitted        []string `json:"omitted,omitempty"`
	ACLs           []ACL    `json:"acls,omitempty"`
	Users          []User   `json:"users,omitempty"`
	Quotas         []Quota  `json:"quotas,omitempty"`
	NextProducerID int64    `json:"next_producer_id"`
	// Schemas holds the schema registry's records, compacted.
	Schemas []Record `json:"schemas,omitempty"`
}

// RetentionKeys are the topic keys that decide which records are kept.
var RetentionKeys = []string{"cleanup.policy", "retention.bytes", "retention.ms"}

// TopicID is a topic ID that is encoded as in object keys.
type TopicID metadata.UUID

func (id TopicID) String() string { return metadata.FormatID(metadata.UUID(id)) }

// MarshalText implements encoding.TextMarshaler.
func (id TopicID) MarshalText() ([]byte, error) { return []byte(id.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (id *TopicID) UnmarshalText(text []byte) error {
	parsed, err := metadata.ParseID(string(text))
	*id = TopicID(parsed)
	return err
}

// Topic is a topic, or a deleted topic whose objects have not been purged yet.
type Topic struct {
	ID                TopicID           `json:"id"`
	Name              string            `json:"name"`
	DeletedAtMs       int64             `json:"deleted_at_ms,omitempty"`
	PurgeAtMs         int64             `json:"purge_at_ms,omitempty"`
	ReplicationFactor int16             `json:"replication_factor"`
	Settings          map[string]string `json:"settings,omitempty"`
	Partitions        []Partition       `json:"partitions"`
	Offsets           []Offset          `json:"offsets,omitempty"`
	// Excluded is set if the topic's records are not being uploaded, and config.BackupExcludeTopics
	// allows that.
	Excluded bool `json:"excluded,omitempty"`
}

// Deleted reports whether the topic had been deleted.
func (t *Topic) Deleted() bool { return t.DeletedAtMs != 0 }

// Enabled reports whether the topic sets a boolean key to true.
func (t *Topic) Enabled(key string) bool {
	return strings.EqualFold(strings.TrimSpace(t.Settings[key]), "true")
}

// Tiered reports whether the topic keeps its records in the store.
func (t *Topic) Tiered() bool { return t.Enabled(config.RemoteStorage) }

// Partition is the committed state of a partition. See metadata.Tier for the other fields.
type Partition struct {
	LeaderEpoch int32  `json:"leader_epoch"`
	Active      bool   `json:"active,omitempty"`
	Version     int64  `json:"version,omitempty"`
	Start       int64  `json:"start,omitempty"`
	End         int64  `json:"end,omitempty"`
	Bytes       int64  `json:"bytes,omitempty"`
	Manifest    string `json:"manifest,omitempty"`
	// Written is the high watermark just after the group offsets were read, or -1 if it is unknown.
	Written int64 `json:"written,omitempty"`
}

// Offset is a consumer group's committed offset, or a share group's start offset.
type Offset struct {
	Group       string `json:"group"`
	Share       bool   `json:"share,omitempty"`
	Partition   int32  `json:"partition"`
	Offset      int64  `json:"offset"`
	LeaderEpoch int32  `json:"leader_epoch"`
	Metadata    []byte `json:"metadata,omitempty"`
}

// Settings are the dynamic settings of a resource. Type is Kafka's ConfigResource type.
type Settings struct {
	Type   int8              `json:"type"`
	Name   string            `json:"name"`
	Values map[string]string `json:"values"`
}

// ACL is an access rule, with the codes of Kafka's protocol.
type ACL struct {
	ResourceType int8   `json:"resource_type"`
	PatternType  int8   `json:"pattern_type"`
	ResourceName string `json:"resource_name"`
	Principal    string `json:"principal"`
	Host         string `json:"host"`
	Operation    int8   `json:"operation"`
	Permission   int8   `json:"permission"`
}

// User is a SCRAM credential. It can verify a password, but a client can't log in with it.
type User struct {
	Name       string `json:"name"`
	Mechanism  int8   `json:"mechanism"`
	Iterations int32  `json:"iterations"`
	Salt       []byte `json:"salt"`
	StoredKey  []byte `json:"stored_key"`
	ServerKey  []byte `json:"server_key"`
}

// Quota holds the limits of an entity.
type Quota struct {
	// Entity maps "user", "client-id" or "ip" to a name, or to nil for the default.
	Entity map[string]*string `json:"entity"`
	// Values are decimal numbers. They are text because JSON has no infinity.
	Values map[string]string `json:"values"`
}

// Record is a record of the schema registry's topic.
type Record struct {
	Key       []byte `json:"key"`
	Value     []byte `json:"value"`
	Timestamp int64  `json:"timestamp"`
}

// Gap is a partition of an internal topic that could not be read. The backup has the previous
// backup's copy of its content instead.
type Gap struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	// AsOfMs is the time of that copy, or 0 if there was none.
	AsOfMs int64  `json:"as_of_ms"`
	Reason string `json:"reason"`
	// LeftOut means that the gap is instead one item that did not fit, which Reason names. Topic is
	// empty for settings.
	LeftOut bool `json:"left_out,omitempty"`
}

func (g Gap) String() string {
	if g.LeftOut {
		return g.Reason
	}
	what := fmt.Sprintf("the offsets of the groups in %s-%d", g.Topic, g.Partition)
	if g.Topic == metadata.SchemasTopic {
		what = "the schemas"
	}
	if g.AsOfMs == 0 {
		return fmt.Sprintf("%s are missing: %s", what, g.Reason)
	}
	return fmt.Sprintf("%s are from %s: %s", what, FormatTime(g.AsOfMs), g.Reason)
}

// FormatTime formats a Unix time in milliseconds for messages.
func FormatTime(ms int64) string { return time.UnixMilli(ms).UTC().Format(time.RFC3339) }

// Summary counts the content of a backup.
type Summary struct {
	Topics        int `json:"topics"`
	TieredTopics  int `json:"tiered_topics"`
	DeletedTopics int `json:"deleted_topics"`
	Groups        int `json:"groups"`
	Settings      int `json:"settings"`
	ACLs          int `json:"acls"`
	Users         int `json:"users"`
	Quotas        int `json:"quotas"`
	SchemaRecords int `json:"schema_records"`
}

// Summary counts the content of b. The schema registry's topic does not count as a topic.
func (b *Backup) Summary() Summary {
	s := Summary{ACLs: len(b.ACLs), Quotas: len(b.Quotas), SchemaRecords: len(b.Schemas)}
	groups, users := map[string]bool{}, map[string]bool{}
	for _, t := range b.Topics {
		if t.Deleted() {
			s.DeletedTopics++
			continue
		}
		for _, o := range t.Offsets {
			groups[o.Group] = true
		}
		if t.Name != metadata.SchemasTopic {
			s.Topics++
			if t.Tiered() {
				s.TieredTopics++
			}
		}
	}
	for _, u := range b.Users {
		users[u.Name] = true
	}
	for _, each := range b.Settings {
		s.Settings += len(each.Values)
	}
	s.Groups, s.Users = len(groups), len(users)
	return s
}

// topicsByID indexes the topics of b, which may be nil.
func (b *Backup) topicsByID() map[TopicID]*Topic {
	topics := map[TopicID]*Topic{}
	if b != nil {
		for i := range b.Topics {
			topics[b.Topics[i].ID] = &b.Topics[i]
		}
	}
	return topics
}

const documentKind = "backup"

// Encode returns the content of the backup's object.
func (b *Backup) Encode() ([]byte, error) { return format.EncodeDocument(documentKind, b.document()) }

// Decode parses and validates the content of a backup object.
func Decode(content []byte) (*Backup, error) {
	var d document
	if err := format.DecodeDocument(documentKind, content, &d); err != nil {
		return nil, err
	}
	b, err := d.backup()
	if err != nil {
		return nil, err
	}
	for _, t := range b.Topics {
		invalidOffset := func(o Offset) bool { return o.Partition < 0 || int(o.Partition) >= len(t.Partitions) }
		invalidPartition := func(p Partition) bool { return p.Start < 0 || p.End < 0 }
		if t.Name == "" || slices.ContainsFunc(t.Offsets, invalidOffset) || slices.ContainsFunc(t.Partitions, invalidPartition) {
			return nil, fmt.Errorf("%w: topic %s has no name, a negative offset, or a group offset for an unknown partition", format.ErrCorrupt, t.ID)
		}
	}
	return b, nil
}
