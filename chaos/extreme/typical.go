package extreme

import (
	"bytes"
	"maps"
	"reflect"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/record"
)

// values holds the fields of valid requests, by name or by "Struct.Name", where Struct is the name
// of the enclosing field. Nil stands for null, and empty{} for an array without elements. Other
// arrays get one element, and other fields the protocol's default.
type values map[string]any

type empty struct{}

// typicalValues returns the values for a tenant's requests. Records and metadata are large enough
// for a response that repeats them to stand out.
func typicalValues(names Names) values {
	subscription := kmsg.ConsumerMemberMetadata{Topics: []string{names.Topic}, UserData: make([]byte, 2000)}
	v := values{
		"MemberID": "member", "ProtocolType": "consumer", "Protocol": "range", "Protocols.Name": "range", "Protocols.Metadata": subscription.AppendTo(nil),
		"Partitions.Metadata": strings.Repeat("m", 2000), "Acks": -1, "ReplicaID": -1, "ProducerID": -1, "ProducerEpoch": -1,
		"TimeoutMillis": 500, "SessionTimeoutMillis": 6000, "RebalanceTimeoutMillis": 500, "TransactionTimeoutMillis": 2000,
		"PartitionMaxBytes": 1 << 20, "MaxRecords": 100, "BatchSize": 100, "AcknowledgeTypes": 1, "TransactionID": nil,
		"ResourceType": kmsg.ConfigResourceTypeTopic, "ResourceTypes": kmsg.ConfigResourceTypeTopic, "ConfigNames": nil,
		"Configs.Name": "retention.ms", "Configs.Key": "retention.ms", "Configs.Value": "60000",
		"IncludeSynonyms": true, "IncludeDocumentation": true, "IncludeAuthorizedOperations": true, "AllowAutoTopicCreation": true,
		"Count": 10, "Topics.NumPartitions": 1, "Topics.ReplicationFactor": 1, "Replicas": 1, "ReplicaAssignment": empty{}, "Assignment": nil,
		"ForgottenTopics": empty{}, "ForgottenTopicsData": empty{}, "PrincipalType": "User", "Cursor": nil,
		"ClientSoftwareName": "extreme", "ClientSoftwareVersion": "1", "SubtopologyID": "0", "ProcessID": "process",
		"SourceTopicRegex": empty{}, "StateChangelogTopics": empty{}, "RepartitionSinkTopics": empty{}, "RepartitionSourceTopics": empty{},
		"CopartitionGroups": empty{}, "CopartitionGroups.SourceTopics": 0, "TaskOffsets": nil, "TaskEndOffsets": nil,
		"ActiveTasks": empty{}, "StandbyTasks": empty{}, "WarmupTasks": empty{},
		"StateChangelogTopics.Topic": names.Topic + "-changelog", "RepartitionSourceTopics.Topic": names.Topic + "-repartition",
	}
	maps.Copy(v, names.values())
	return v
}

// values returns the fields that name resources.
func (n Names) values() values {
	return values{
		"Topic": n.Topic, "TopicNames": n.Topic, "SubscribedTopicNames": n.Topic, "SourceTopics": n.Topic, "ResourceName": n.Topic,
		"TopicID": n.TopicID, "TransactionalID": n.TransactionalID, "TransactionalIDs": n.TransactionalID,
		"Group": n.Group, "Groups": n.Group, "GroupID": n.Group, "GroupIDs": n.Group, "CoordinatorKey": n.Group, "CoordinatorKeys": n.Group,
	}
}

// request returns a valid request.
func (v values) request(key kmsg.Key, version int16) kmsg.Request {
	req := key.Request()
	v.fill(reflect.ValueOf(req).Elem(), "", key.Name())
	req.SetVersion(version)
	return req
}

// fill sets a field to its typical value.
func (v values) fill(field reflect.Value, parent, name string) {
	value, found := v[parent+"."+name]
	if !found {
		value, found = v[name]
	}
	switch t := field.Type(); {
	case t.Kind() == reflect.Struct:
		field.Addr().Interface().(interface{ Default() }).Default()
		for _, f := range fieldsOf(t) {
			v.fill(field.FieldByIndex(f.Index), name, f.Name)
		}
	case name == "Records":
		field.SetBytes(v.batch())
	case found && value == nil:
	case value == empty{}:
		if isArray(t) {
			field.Set(reflect.MakeSlice(t, 0, 0))
		}
	case isArray(t), t.Kind() == reflect.Pointer && (found || t.Elem().Kind() == reflect.Struct):
		v.element(field, parent, name)
	case found:
		field.Set(reflect.ValueOf(value).Convert(t))
	}
}

// element returns the first element of an array or the target of a pointer. If there is none, it
// adds a typical one.
func (v values) element(field reflect.Value, parent, name string) reflect.Value {
	if field.Kind() == reflect.Pointer {
		if field.IsNil() {
			field.Set(reflect.New(field.Type().Elem()))
			v.fill(field.Elem(), parent, name)
		}
		return field.Elem()
	}
	if field.Len() == 0 {
		field.Set(reflect.MakeSlice(field.Type(), 1, 1))
		v.fill(field.Index(0), parent, name)
	}
	return field.Index(0)
}

// batch returns a record batch, which is transactional once a producer ID was assigned.
func (v values) batch() []byte {
	b := record.NewBuilder()
	if id, assigned := v["ProducerID"].(int64); assigned {
		b.ProducerID, b.ProducerEpoch, b.BaseSequence, b.Transactional = id, v["ProducerEpoch"].(int16), 0, true
	}
	b.Append(record.Record{Timestamp: time.Now().UnixMilli(), Key: []byte("key"), Value: make([]byte, 2000)})
	batch, err := b.Build()
	if err != nil {
		panic(err) // unreachable: the batch is small and not compressed
	}
	return batch
}

// learn keeps the IDs and epochs that a response assigns, for the following requests.
func (v values) learn(resp kmsg.Response) {
	for _, name := range []string{"MemberID", "MemberEpoch", "Generation", "ProducerID", "ProducerEpoch", "SessionID", "HMAC"} {
		if field := reflect.Indirect(reflect.ValueOf(resp).Elem().FieldByName(name)); field.IsValid() {
			v[name] = field.Interface()
		}
	}
	if hmac, ok := v["HMAC"].([]byte); ok {
		v["HMAC"] = bytes.Clone(hmac) // it may point into the connection's buffer
	}
}

// fieldsOf returns the fields of a struct that the protocol defines.
func fieldsOf(t reflect.Type) (fields []reflect.StructField) {
	for f := range t.Fields() {
		if f.Name != "Version" && f.Name != "UnknownTags" {
			fields = append(fields, f)
		}
	}
	return fields
}

// isArray reports whether t is an array of the protocol, as opposed to a byte string.
func isArray(t reflect.Type) bool {
	return t.Kind() == reflect.Slice && t.Elem().Kind() != reflect.Uint8
}
