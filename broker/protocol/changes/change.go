// Package changes describes the administrative changes of a cluster, and the calls with which tools
// read their history and restore deleted topics.
//
// The active controller derives the changes of the metadata from the records that it decides, and
// adds them to the history in the same batch. A broker only attaches the [Actor] to the request.
// Other changes, such as an offset reset, are described by the broker that makes them, which sends
// them to the controller afterwards. The node that describes a change also logs it.
package changes

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"reflect"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Change is what one request did to one resource. Its JSON form is stored in the metadata, so
// fields may be added, but not renamed.
type Change struct {
	// ID is the position in the history, from 1. It is 0 until the change has been added.
	ID     int64 `json:"id"`
	TimeMs int64 `json:"timeMs"`
	Actor
	Action Action `json:"action"`
	Kind   Kind   `json:"kind"`
	Name   string `json:"name"`
	// TopicID is set for a topic, to distinguish it from others with the same name.
	TopicID string `json:"topicId,omitempty"`
	Items   []Item `json:"items,omitempty"`
	// Omitted counts the items that were too many to store, or that the reader may not see.
	Omitted int `json:"omitted,omitempty"`
}

// Actor is the sender of a request.
type Actor struct {
	Principal string `json:"principal"`
	Address   string `json:"address,omitempty"`
	ClientID  string `json:"clientId,omitempty"`
}

// MirrorSoftware is the software name (KIP-511) of a mirror's client. Its commits are not changes.
const MirrorSoftware = "odradek-mirror"

// ConsoleSoftware is the software name of the console's clients, which connect from a node. Their
// software version is the browser's IP address in hexadecimal.
const ConsoleSoftware = "odradek-console"

// Item is a changed value. Old is nil if it was added, and New if it was removed.
type Item struct {
	Key string  `json:"key"`
	Old *string `json:"old,omitempty"`
	New *string `json:"new,omitempty"`
	// TopicID is set for a group's offset, whose Key is a PartitionKey.
	TopicID string `json:"topicId,omitempty"`
	// Metadata is the text that a consumer had committed with the offset in Old.
	Metadata string `json:"metadata,omitempty"`
	// Redacted is set if the values are secret or too long, and so are not the real ones.
	Redacted bool `json:"redacted,omitempty"`
}

// Kind is the type of a resource.
type Kind string

// The kinds of resources. The name of an ACL is that of its resource pattern.
const (
	Topic         Kind = "topic"
	Group         Kind = "group"
	ShareGroup    Kind = "share-group"
	Broker        Kind = "broker"
	Cluster       Kind = "cluster"
	ClientMetrics Kind = "client-metrics"
	ACL           Kind = "acl"
	User          Kind = "user"
	Quota         Kind = "quota"
	Token         Kind = "token"
	Subject       Kind = "subject"
)

// Kinds lists all kinds.
var Kinds = []Kind{Topic, Group, ShareGroup, Broker, Cluster, ClientMetrics, ACL, User, Quota, Token, Subject}

// Action is what was done to a resource.
type Action string

// The actions.
const (
	Create         Action = "create"
	AutoCreate     Action = "auto-create"
	Alter          Action = "alter"
	Delete         Action = "delete"
	Restore        Action = "restore"
	Rename         Action = "rename"
	Erase          Action = "erase"
	Configure      Action = "configure"
	SetLogLevel    Action = "set-log-level"
	AddPartitions  Action = "add-partitions"
	Reassign       Action = "reassign"
	MoveReplicas   Action = "move-replicas"
	ElectLeaders   Action = "elect-leaders"
	DeleteRecords  Action = "delete-records"
	EndTransaction Action = "end-transaction"
	ResetOffsets   Action = "reset-offsets"
	DeleteOffsets  Action = "delete-offsets"
	RemoveMembers  Action = "remove-members"
	// SkipRecords is a consumer's fetch from a deleted offset. Only coordinators read these entries.
	SkipRecords Action = "skip-records"
)

// The limits of a change, most of whose text comes from a client.
const (
	nameBytesMax  = 512 // as for a group ID
	valueBytesMax = 8 << 10
	// itemsBytesMax is enough for the offsets of about 5,000 partitions, and is half of what a
	// string in the metadata may have.
	itemsBytesMax = 512 << 10
)

// Text returns a value for an Item.
func Text(value any) *string { return new(fmt.Sprint(value)) }

// Secret returns an item that only shows whether a value existed before and exists after a change.
func Secret(key string, before, after bool) Item {
	item := Item{Key: key, Redacted: true}
	if before {
		item.Old = new("[hidden]")
	}
	if after {
		item.New = new("[hidden]")
	}
	return item
}

// PartitionKey returns the Item.Key for a value of a partition.
func PartitionKey(topic string, index int32) string { return fmt.Sprintf("%s-%d", topic, index) }

// Partition is the inverse of PartitionKey.
func (i Item) Partition() (topic string, index int32) {
	at := strings.LastIndexByte(i.Key, '-')
	n, _ := strconv.ParseInt(i.Key[at+1:], 10, 32)
	return i.Key[:max(at, 0)], int32(n)
}

// String formats the item on one line.
func (i Item) String() string { return Printable(i.Key) + ": " + Shown(i.Old) + " -> " + Shown(i.New) }

// Shown formats a value of an Item.
func Shown(value *string) string {
	if value == nil {
		return "(none)"
	}
	return Printable(*value)
}

// Printable quotes a client's text if it is empty, or could forge a line or control a terminal.
func Printable(text string) string {
	if quoted := strconv.Quote(text); text == "" || len(quoted) != len(text)+2 {
		return quoted
	}
	return text
}

// HasOffsets reports whether the items are a group's offsets.
func (c Change) HasOffsets() bool {
	return (c.Kind == Group || c.Kind == ShareGroup) && (c.Action == ResetOffsets || c.Action == DeleteOffsets || c.Action == Delete)
}

// Summary formats the first n items on one line.
func (c Change) Summary(n int) string {
	var parts []string
	for _, item := range c.Items[:min(n, len(c.Items))] {
		parts = append(parts, item.String())
	}
	if more := len(c.Items) - len(parts) + c.Omitted; more > 0 {
		parts = append(parts, fmt.Sprintf("%d not shown", more))
	}
	return strings.Join(parts, ", ")
}

// Log writes the change to a node's log.
func (c Change) Log(logger *slog.Logger) {
	const itemsMax = 50
	logger.Info("administrative change", "action", c.Action, "kind", c.Kind, "name", c.Name,
		"principal", c.Principal, "address", c.Address, "clientID", c.ClientID, "values", c.Summary(itemsMax))
}

// Bounded returns a copy of the change that is within the limits.
func (c Change) Bounded() Change {
	c.Name, c.Principal, c.ClientID = shorten(c.Name), shorten(c.Principal), shorten(c.ClientID)
	items, size := c.Items, 0
	c.Items = nil
	for _, item := range items {
		for _, value := range []**string{&item.Old, &item.New} {
			if *value != nil && len(**value) > valueBytesMax {
				*value, item.Redacted = new(shorten(**value)), true
			}
		}
		if size += len(Encode(item)); size > itemsBytesMax {
			break
		}
		c.Items = append(c.Items, item)
	}
	c.Omitted += len(items) - len(c.Items)
	return c
}

// IsShortened reports whether Bounded may have shortened a name.
func IsShortened(name string) bool {
	return len(name) > nameBytesMax-utf8.UTFMax && strings.HasSuffix(name, "...")
}

func shorten(text string) string {
	if len(text) <= nameBytesMax {
		return text
	}
	return strings.ToValidUTF8(text[:nameBytesMax-3], "") + "..."
}

// Encode returns the JSON form of one of this package's types.
func Encode(value any) []byte {
	text, err := json.Marshal(value)
	if err != nil {
		panic(err) // unreachable: the types have only strings and numbers
	}
	return text
}

// Decode decodes a stored change.
func Decode(text string) (c Change, err error) {
	err = json.Unmarshal([]byte(text), &c)
	return c, err
}

// Origin reports to the controller on whose behalf a broker sends a request.
type Origin struct {
	Actor
	Action Action `json:"action"`
	// DeleteDelayMs is the broker's log.segment.delete.delay.ms, if that is set. A controller-only
	// node usually has another configuration file.
	DeleteDelayMs *int64 `json:"deleteDelayMs,omitempty"`
}

// originTag is the tagged field that holds an Origin as JSON. Earlier releases ignore it.
const originTag = 0x6f7267

// Attach adds the origin to a request, replacing any that the client has sent.
func (o Origin) Attach(req kmsg.Request) { tagsOf(req).Set(originTag, Encode(o)) }

// OriginOf returns the origin of a request, or nil if it has none.
func OriginOf(req kmsg.Request) (o *Origin) {
	tagsOf(req).Each(func(tag uint32, value []byte) {
		if tag == originTag && json.Unmarshal(value, &o) != nil {
			o = nil
		}
	})
	return o
}

// tagsOf returns the tagged fields of a request, for which kmsg has no interface.
func tagsOf(req kmsg.Request) *kmsg.Tags {
	if field := reflect.ValueOf(req).Elem().FieldByName("UnknownTags"); field.IsValid() {
		return field.Addr().Interface().(*kmsg.Tags)
	}
	return new(kmsg.Tags)
}
