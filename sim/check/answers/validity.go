package answers

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/chaos"
	"odradek/sim/guest"
	"odradek/sim/requests"
)

// validity checks each response against its own request, in plans whose clients send only valid
// requests. Clients retry or ignore most wrong responses, so the history does not reveal them.
type validity struct {
	*Answers
	enabled   bool
	forbidden map[int16]bool // error codes that nothing in the plan explains
	pending   map[*requests.Exchange]kmsg.Request
	fields    map[reflect.Type][]int // caches relevantFields
	reported  map[string]bool        // by kind of violation and API
	protocols storedProtocols
}

// rejections maps the errors that blame the request to space-separated substrings of configuration
// keys. An error is allowed if the plan sets a key that contains one of them.
var rejections = map[*kerr.Error]string{
	kerr.InvalidRequest: "", kerr.UnsupportedVersion: "", kerr.UnsupportedForMessageFormat: "", kerr.UnsupportedCompressionType: "",
	kerr.InvalidRequiredAcks: "", kerr.InvalidTopicException: "", kerr.InvalidGroupID: "",
	kerr.InvalidRegularExpression: "", kerr.StreamsInvalidTopology: "", kerr.StreamsInvalidTopologyEpoch: "", kerr.StreamsTopologyFenced: "",
	kerr.InconsistentGroupProtocol: "group.consumer.migration.policy",
	kerr.UnsupportedAssignor:       "assignors",
	kerr.GroupMaxSizeReached:       "max.size",
	kerr.OffsetMetadataTooLarge:    "offset.metadata.max.bytes",
	kerr.InvalidTransactionTimeout: "transaction.max.timeout.ms",
	kerr.InvalidSessionTimeout:     "group.max.session.timeout.ms group.min.session.timeout.ms",
}

// partitionAPIs have one result for each partition of the request.
var partitionAPIs = []kmsg.Key{
	kmsg.Produce, kmsg.ListOffsets, kmsg.OffsetCommit, kmsg.TxnOffsetCommit, kmsg.OffsetDelete, kmsg.DeleteRecords,
	kmsg.OffsetForLeaderEpoch, kmsg.AddPartitionsToTxn, kmsg.AlterPartitionAssignments, kmsg.DescribeProducers,
}

// checkedAPIs lists the APIs in which no simulated client or broker legitimately gets an error from
// rejections. That excludes, for example, voter changes and reads of missing share state.
var checkedAPIs = slices.Concat(partitionAPIs, []kmsg.Key{
	kmsg.Fetch, kmsg.Metadata, kmsg.FindCoordinator, kmsg.OffsetFetch, kmsg.JoinGroup, kmsg.SyncGroup, kmsg.Heartbeat, kmsg.LeaveGroup,
	kmsg.DescribeGroups, kmsg.ListGroups, kmsg.DeleteGroups, kmsg.ConsumerGroupHeartbeat, kmsg.ConsumerGroupDescribe,
	kmsg.ShareGroupHeartbeat, kmsg.ShareFetch, kmsg.DescribeShareGroupOffsets, kmsg.StreamsGroupHeartbeat,
	kmsg.InitProducerID, kmsg.AddOffsetsToTxn, kmsg.EndTxn, kmsg.WriteTxnMarkers, kmsg.DescribeTransactions, kmsg.ListTransactions,
	kmsg.CreateTopics, kmsg.DeleteTopics, kmsg.CreatePartitions, kmsg.ElectLeaders, kmsg.ListPartitionReassignments,
	kmsg.AlterReplicaLogDirs, kmsg.DescribeLogDirs,
})

func newValidity(a *Answers) validity {
	v := validity{
		Answers: a, enabled: a.Plan.ValidRequests && a.Plan.App == nil && a.Plan.Migration == nil, forbidden: map[int16]bool{},
		pending: map[*requests.Exchange]kmsg.Request{}, fields: map[reflect.Type][]int{}, reported: map[string]bool{}, protocols: storedProtocols{},
	}
	keys := brokerKeys(a.Plan)
	for err, words := range rejections {
		v.forbidden[err.Code] = !slices.ContainsFunc(strings.Fields(words), func(word string) bool { return strings.Contains(keys, word) })
	}
	return v
}

// brokerKeys returns one string that contains every broker key that the plan sets at any time, for
// substring searches.
func brokerKeys(p *chaos.Plan) string {
	keys := slices.Sorted(maps.Keys(p.Cluster.Config))
	for _, own := range p.Cluster.Own {
		keys = append(keys, slices.Sorted(maps.Keys(own.Config))...)
	}
	for _, f := range p.Schedule {
		keys = append(keys, f.Params.Settings)
	}
	return strings.Join(keys, " ")
}

func (v *validity) onRequest(e *requests.Exchange, req kmsg.Request) {
	if produce, ok := req.(*kmsg.ProduceRequest); ok && produce.Acks == 0 {
		return // there is no response
	}
	if v.enabled && slices.Contains(checkedAPIs, kmsg.Key(e.Key)) {
		v.pending[e] = req
	}
}

func (v *validity) onResponse(e *requests.Exchange, resp kmsg.Response) {
	req := v.pending[e]
	if req == nil {
		return
	}
	delete(v.pending, e)
	v.protocols.onResponse(v.coordinatorOf(e), e, req, resp)
	body := reflect.ValueOf(resp).Elem()
	if code := v.forbiddenCode(kmsg.Key(e.Key), body); code != 0 && !v.mayReject(e, req, code) {
		v.reportOnce("valid-rejected", e, fmt.Sprint(kerr.ErrorForCode(code)))
	}
	if code := body.FieldByName("ErrorCode"); code.IsValid() && code.Int() != 0 {
		return
	}
	problem := v.contradiction(req, resp)
	if slices.Contains(partitionAPIs, kmsg.Key(e.Key)) {
		if got, want := partitionsOf(body), partitionsOf(reflect.ValueOf(req).Elem()); !slices.Equal(got, want) {
			problem = fmt.Sprintf("results for %v instead of %v", got, want)
		}
	}
	if problem != "" {
		v.reportOnce("response-malformed", e, problem)
	}
}

// mayReject reports whether a request is one of the few for which an error from rejections is the
// correct response.
func (v *validity) mayReject(e *requests.Exchange, req kmsg.Request, code int16) bool {
	switch req := req.(type) {
	case *kmsg.ProduceRequest:
		// A mirror's batches carry offsets, and are invalid once the mirror is promoted. The setup
		// uses such requests for topics with a first offset.
		return len(v.Plan.Mirrors) > 0 || e.Client.Host == guest.RoleSetup
	case *kmsg.CreateTopicsRequest:
		// A mirror topic needs a metadata version that a new cluster may not have reached yet.
		return len(v.Plan.Mirrors) > 0 && code == kerr.UnsupportedVersion.Code
	case *kmsg.JoinGroupRequest:
		// A coordinator loads its groups again if a record that it has appended is not committed.
		reloads := v.Plan.Cluster.Buggify != nil && slices.Contains(v.Plan.Cluster.Buggify.Points, "forsake-append")
		return code == kerr.InconsistentGroupProtocol.Code && v.protocols.mayExclude(v.coordinatorOf(e), reloads, req)
	case *kmsg.TxnOffsetCommitRequest:
		// From version 6, producers abort the transaction after this error (KIP-1319).
		return req.Version >= 6 && code == kerr.StaleMemberEpoch.Code
	case *kmsg.StreamsGroupHeartbeatRequest:
		// As in Kafka, a member must not own a task of a partition that a newer topic of that name lacks.
		return code == kerr.InvalidRequest.Code && slices.ContainsFunc(req.ActiveTasks, func(tasks kmsg.TaskIDs) bool {
			return slices.ContainsFunc(tasks.Partitions, func(index int32) bool { return v.Plan.Activity.MayRemove(tasks.SubtopologyID, int(index)) })
		})
	case *kmsg.ConsumerGroupHeartbeatRequest:
		// franz-go omits the instance ID when a static member leaves, which Kafka rejects too.
		const epochLeaveStatic = -2
		return req.MemberEpoch == epochLeaveStatic && req.InstanceID == nil
	}
	return false
}

func (v *validity) reportOnce(kind string, e *requests.Exchange, problem string) {
	if api := kmsg.NameForKey(e.Key); !v.reported[kind+api] {
		v.reported[kind+api] = true
		v.violate(kind, e.Answered, "%s responded to the %s request that %s sent at %v with %s", e.Server.Host, api, e.Client.Host, sinceStart(e.Sent), problem)
	}
}

// forbiddenCode returns the first forbidden code in any ErrorCode field of a struct or its lists, or 0.
func (v *validity) forbiddenCode(api kmsg.Key, message reflect.Value) int16 {
	for _, i := range v.relevantFields(message.Type()) {
		field := message.Field(i)
		if field.Kind() == reflect.Int16 {
			if code := int16(field.Int()); code != 0 && (v.forbidden[code] || isUnexpected(api, code)) {
				return code
			}
			continue
		}
		for j := range field.Len() {
			if code := v.forbiddenCode(api, field.Index(j)); code != 0 {
				return code
			}
		}
	}
	return 0
}

// relevantFields returns the indexes of a struct's ErrorCode field and of its lists of structs.
func (v *validity) relevantFields(t reflect.Type) []int {
	indexes, known := v.fields[t]
	if !known {
		for i := range t.NumField() {
			if f := t.Field(i); f.Name == "ErrorCode" || f.Type.Kind() == reflect.Slice && f.Type.Elem().Kind() == reflect.Struct {
				indexes = append(indexes, i)
			}
		}
		v.fields[t] = indexes
	}
	return indexes
}

// partitionsOf returns the sorted partitions in the Topics field of a request or response.
func partitionsOf(message reflect.Value) (all []string) {
	for _, topic := range message.FieldByName("Topics").Seq2() {
		name := topic.FieldByName("Topic").String()
		if id := topic.FieldByName("TopicID"); name == "" && id.IsValid() {
			name = fmt.Sprintf("%x", id.Interface())
		}
		for _, partition := range topic.FieldByName("Partitions").Seq2() {
			if partition.Kind() == reflect.Struct {
				partition = partition.FieldByName("Partition")
			}
			all = append(all, fmt.Sprint(name, "-", partition.Int()))
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}
