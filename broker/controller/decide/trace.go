package decide

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/config"
	"odradek/broker/internal/history"
	"odradek/broker/metadata"
	"odradek/broker/protocol/changes"
)

// trace describes the records of an administrative request as changes, one for each resource.
// Describing the records rather than the request omits whatever was rejected, only validated or
// already done, and gives exact previous values. A nil trace describes nothing.
type trace struct {
	origin  *changes.Origin
	timeMs  int64
	changes []changes.Change
	index   map[[2]string]int // of changes, by kind and name
}

// newTrace returns nil unless a broker has attached an origin to the request.
func newTrace(req kmsg.Request, now time.Time) *trace {
	origin := changes.OriginOf(req)
	if own, ok := req.(*history.Request); ok {
		origin = own.Origin
	}
	if origin == nil {
		return nil
	}
	return &trace{origin: origin, timeMs: now.UnixMilli(), index: map[[2]string]int{}}
}

// Changes returns the administrative changes in the batch, to be logged once it is committed.
func (p *Plan) Changes() []changes.Change { return p.changes }

// finishTrace adds the changes of the current request to the history, if its records were accepted.
func (p *Plan) finishTrace(accepted bool) {
	t := p.trace
	if p.trace = nil; t != nil && accepted {
		p.changes = append(p.changes, t.changes...)
		p.appendHistory(t.changes)
	}
}

func (p *Plan) appendHistory(list []changes.Change) {
	if p.Image().Level() < metadata.Level45 {
		return
	}
	for _, c := range list {
		p.addAll(history.AppendRecords(p.Image(), c))
	}
}

func (t *trace) add(kind changes.Kind, name string, items ...changes.Item) *changes.Change {
	key := [2]string{string(kind), name}
	if _, known := t.index[key]; !known {
		t.index[key] = len(t.changes)
		t.changes = append(t.changes, changes.Change{TimeMs: t.timeMs, Actor: t.origin.Actor, Action: t.origin.Action, Kind: kind, Name: name})
	}
	c := &t.changes[t.index[key]]
	for _, item := range items {
		if last := len(c.Items) - 1; last >= 0 && c.Items[last].Key == item.Key {
			c.Items[last].New = item.New
		} else {
			c.Items = append(c.Items, item)
		}
	}
	return c
}

func (t *trace) addTopic(topic *metadata.Topic, items ...changes.Item) {
	if t != nil && topic != nil {
		t.add(changes.Topic, topic.Name, items...).TopicID = metadata.FormatID(topic.ID)
	}
}

// textIf returns a value for an item, or nil if it is absent.
func textIf(present bool, value any) *string {
	if !present {
		return nil
	}
	return changes.Text(value)
}

// observe describes a record that is about to be applied to img.
func (t *trace) observe(img *metadata.Image, record metadata.Record) {
	if t == nil {
		return
	}
	switch r := record.(type) {
	case *metadata.RemoveTopicRecord:
		topic := img.TopicByID(r.ID)
		t.addTopic(topic, changes.Item{Key: "partitions", Old: changes.Text(len(topic.Partitions))})
		for _, key := range slices.Sorted(maps.Keys(img.TopicConfig(topic.Name))) {
			t.observeConfig(img, &metadata.ConfigRecord{Resource: metadata.ConfigResource{Type: metadata.ResourceTopic, Name: topic.Name}, Key: key, Remove: true})
		}
	case *metadata.PartitionRecord:
		t.observePartition(img.TopicByID(r.TopicID), r.Index, &r.Partition)
	case *metadata.ConfigRecord:
		t.observeConfig(img, r)
	case *metadata.ACLRecord:
		rule := fmt.Sprintf("%s %s from %s on %s %s", r.ACL.Permission, r.ACL.Operation, r.ACL.Host, r.ACL.PatternType, r.ACL.ResourceType)
		c := t.add(changes.ACL, r.ACL.ResourceName)
		c.Items = append(c.Items, changes.Item{Key: r.ACL.Principal, Old: textIf(r.Remove, rule), New: textIf(!r.Remove, rule)})
	case *metadata.ScramRecord:
		mechanism := map[int8]string{metadata.ScramSHA256: "SCRAM-SHA-256", metadata.ScramSHA512: "SCRAM-SHA-512"}[r.User.Mechanism]
		t.add(changes.User, r.User.Name, changes.Secret(mechanism, img.Credential(r.User) != nil, !r.Remove))
	case *metadata.QuotaRecord:
		old, had := img.Quota(r.Entity)[r.Key]
		t.add(changes.Quota, entityName(r.Entity), changes.Item{Key: r.Key, Old: textIf(had, fmt.Sprintf("%.16g", old)), New: textIf(!r.Remove, fmt.Sprintf("%.16g", r.Value))})
	case *metadata.FeatureRecord:
		t.add(changes.Cluster, "", changes.Item{Key: r.Name, Old: changes.Text(img.FeatureLevel(r.Name)), New: changes.Text(r.Level)})
	case *metadata.VotersRecord:
		t.add(changes.Cluster, "", changes.Item{Key: "voters", Old: textIf(img.Voters != nil, img.Voters), New: changes.Text(r.Nodes)}).Action = changes.Alter
	case *metadata.RemoveBrokerRecord:
		t.add(changes.Broker, fmt.Sprint(r.ID))
	}
}

// observePartition omits the elections that are only a consequence of a request.
func (t *trace) observePartition(topic *metadata.Topic, index int32, next *metadata.Partition) {
	switch old := topic.Partition(index); {
	case old == nil:
		t.addTopic(topic, changes.Item{Key: "partitions", Old: textIf(index > 0, index), New: changes.Text(index + 1)})
	case t.origin.Action == changes.Reassign:
		t.addTopic(topic, changes.Item{Key: changes.PartitionKey(topic.Name, index), Old: changes.Text(targetOf(old)), New: changes.Text(targetOf(next))})
	case t.origin.Action == changes.ElectLeaders:
		t.addTopic(topic, changes.Item{Key: changes.PartitionKey(topic.Name, index), Old: textIf(old.Leader != metadata.NoLeader, old.Leader), New: changes.Text(next.Leader)})
	}
}

// observeConfig omits the notes in which the controller and the commands keep their own state.
func (t *trace) observeConfig(img *metadata.Image, r *metadata.ConfigRecord) {
	kind := map[int8]changes.Kind{
		metadata.ResourceTopic: changes.Topic, metadata.ResourceBroker: changes.Broker,
		metadata.ResourceGroup: changes.Group, metadata.ResourceClientMetrics: changes.ClientMetrics,
	}[r.Resource.Type]
	if kind == "" || r.Key == config.ThrottleUndo || t.origin.Action != changes.Configure && (slices.Contains(config.Notes, r.Key) || r.Key == config.ReplicationGoal) {
		return
	}
	old, had := img.Config(r.Resource)[r.Key]
	item := changes.Item{Key: r.Key, Old: textIf(had, old), New: textIf(!r.Remove, r.Value)}
	if scope := scopeOf(r.Resource); config.IsConfidential(scope, r.Key, old) || config.IsConfidential(scope, r.Key, r.Value) {
		item = changes.Secret(r.Key, had, !r.Remove)
	}
	switch {
	case kind == changes.Topic:
		t.addTopic(img.Topic(r.Resource.Name), item)
	case r.Resource == allBrokers:
		t.add(changes.Cluster, "", item)
	default:
		t.add(kind, r.Resource.Name, item)
	}
}

// observeToken describes a change of a delegation token. Its password is not part of the metadata.
func (t *trace) observeToken(img *metadata.Image, next metadata.Token, remove bool) {
	if t == nil {
		return
	}
	expiry := func(token metadata.Token) string { return time.UnixMilli(token.ExpiresMs).UTC().Format(time.RFC3339) }
	old, had := img.Token(next.ID)
	t.add(changes.Token, next.Owner, changes.Item{Key: "expiry of " + next.ID, Old: textIf(had, expiry(old)), New: textIf(!remove, expiry(next))})
}

func entityName(e metadata.QuotaEntity) string {
	var parts []string
	for i, name := range []metadata.QuotaName{e.User, e.ClientID, e.IP} {
		if name.Kind == metadata.QuotaDefault {
			name.Name = "<default>"
		}
		if name.Kind != metadata.QuotaAbsent {
			parts = append(parts, []string{"user=", "client-id=", "ip="}[i]+name.Name)
		}
	}
	return strings.Join(parts, ",")
}
