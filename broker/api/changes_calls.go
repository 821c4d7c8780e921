package api

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/acl"
	"odradek/broker/config"
	"odradek/broker/coord"
	"odradek/broker/group"
	"odradek/broker/internal/history"
	"odradek/broker/metadata"
	"odradek/broker/protocol/backuprpc"
	"odradek/broker/protocol/changes"
	"odradek/broker/protocol/kept"
	"odradek/broker/protocol/permission"
)

func callErrorf(code *kerr.Error, format string, args ...any) error {
	return &backuprpc.Error{Code: code.Code, Message: fmt.Sprintf(format, args...)}
}

// changesCall executes a call of package changes.
func (h *Handler) changesCall(ctx context.Context, c call, op backuprpc.Operation, body []byte) *kmsg.AlterReplicaLogDirsResponse {
	var (
		query   changes.Query
		target  changes.Target
		listing changes.KeptQuery
		needs   []permission.Need
		result  any
		err     error
	)
	bytesMax := callBytesMax
	if op == changes.OpClaim {
		bytesMax = claimBytesMax
	}
	switch img := h.Controller.Image(); {
	case op == changes.OpDenied && len(body) <= callBytesMax && json.Unmarshal(body, &needs) == nil:
		result = h.deniedNeeds(c, img, needs)
	case img.Level() < metadata.Level45:
		err = callErrorf(kerr.UnsupportedVersion, "the history and undo start when the upgrade is finalized (odradek cluster upgrade finalize); until then, changes are only in the nodes' logs")
	case len(body) > bytesMax:
		err = callErrorf(kerr.InvalidRequest, "a call may have at most %d bytes", bytesMax)
	case op == changes.OpHistory && json.Unmarshal(body, &query) == nil:
		h.historyReads.Lock()
		defer h.historyReads.Unlock()
		result = history.Select(img, query, func(change *changes.Change) bool { return h.filterChange(c, change) })
	case op == changes.OpPastOffsets && json.Unmarshal(body, &query) == nil:
		result, err = h.pastOffsets(ctx, c, query.Name, query.UntilMs)
	case op == changes.OpKept && (len(body) == 0 || json.Unmarshal(body, &listing) == nil):
		result = h.keptTopics(c, img, listing)
	case op == changes.OpReplace && img.Level() < metadata.Level46:
		err = callErrorf(kerr.UnsupportedVersion, "a topic can be replaced once the upgrade is finalized (odradek cluster upgrade finalize)")
	case op == changes.OpHold && json.Unmarshal(body, &target) == nil:
		if err = h.changeHold(ctx, c, target); err == nil {
			result = h.undos.producersOf(target.Name)
		}
	case op == changes.OpDestination && json.Unmarshal(body, &target) == nil:
		result, err = h.describeDestination(c, img, target)
	case slices.Contains([]backuprpc.Operation{changes.OpRestore, changes.OpErase, changes.OpReplace, changes.OpAppended, changes.OpClaim}, op) && json.Unmarshal(body, &target) == nil:
		err = h.changeKept(ctx, c, op, target)
	default:
		err = callErrorf(kerr.InvalidRequest, "call %d is unknown or malformed", op)
	}
	return backuprpc.Response(changes.Encode(result), err)
}

// callBytesMax limits the body of a call, which has a few names.
const callBytesMax = 16 << 10

// These limit what a client can store in the metadata with a claim, which has two offsets for each of
// up to 10,000 partitions.
const (
	claimBytesMax      = 512 << 10
	claimOwnerBytesMax = 64
)

// filterChange reports whether the client may see a change, and removes the items that it may not
// see. The permissions are those for describing the resource's current state.
func (h *Handler) filterChange(c call, change *changes.Change) bool {
	resource, name, needed := ResourceCluster, clusterName, OpDescribe
	switch change.Kind {
	case changes.Topic:
		resource, name = ResourceTopic, change.Name
	case changes.Group, changes.ShareGroup:
		resource, name = ResourceGroup, change.Name
	case changes.Quota, changes.ClientMetrics:
		needed = OpDescribeConfigs
	case changes.Token:
		needed = OpAlter
	case changes.Subject:
		if at := strings.LastIndexByte(change.Name, '-'); at > 0 && slices.Contains([]string{"-key", "-value"}, change.Name[at:]) {
			resource, name = ResourceTopic, change.Name[:at]
		}
	}
	if !h.authorize(c, needed, resource, name, acl.Told) {
		return false
	}
	hasSettings := change.Action == changes.Configure || change.Action == changes.SetLogLevel ||
		change.Kind == changes.Topic && slices.Contains([]changes.Action{changes.Create, changes.AutoCreate, changes.Delete, changes.Restore}, change.Action)
	hidesAll, count := hasSettings && !h.authorize(c, OpDescribeConfigs, resource, name, acl.Told), len(change.Items)
	change.Items = slices.DeleteFunc(change.Items, func(item changes.Item) bool {
		topic, _ := item.Partition()
		return hidesAll || change.HasOffsets() && !h.authorize(c, OpDescribe, ResourceTopic, topic, acl.Told)
	})
	change.Omitted += count - len(change.Items)
	return true
}

// keptTopics describes the deleted topics that the client may see.
func (h *Handler) keptTopics(c call, img *metadata.Image, q changes.KeptQuery) (topics []changes.KeptTopic) {
	for t := range kept.All(img) {
		live := img.TopicByID(t.ID)
		listed := live == nil || q.Live && (t.DisplacedFrom() != "" || !t.IsRenamed() && live.Name != t.Name()) && h.canDescribe(c, ResourceTopic, live.Name)
		if !listed || !h.canDescribe(c, ResourceTopic, t.Name()) {
			continue
		}
		topic := changes.KeptTopic{
			ID: metadata.FormatID(t.ID), Name: t.Name(), DeletedMs: t.DeletedMs(), ExpiresMs: t.ExpiresMs(),
			Tiered: img.DeletedTopic(t.ID) != nil, DisplacedFrom: t.DisplacedFrom(), Appended: t.IsAppended(), DisplacedBase: kept.DisplacedBase(t.Name()),
			Mirror: t.Configs()[config.MirrorSource] != "" || t.DisplacedFrom() != "" && t.WasMirror(),
		}
		if topic.DisplacedFrom != "" {
			topic.DisplacedMs, topic.DisplacedBy, topic.Claim = t.DisplacedMs(), t.DisplacedBy(), t.Claim()
		}
		if holder := img.Topic(t.Name()); holder != nil && kept.Find(img, holder.ID).RestoredMs() >= t.DeletedMs() {
			topic.HolderDeletedMs = kept.Find(img, holder.ID).DeletedMs()
		}
		if live != nil {
			topic.LiveAs = live.Name
			topics = append(topics, topic)
			continue
		}
		for index := range t.Partitions() {
			if q.Sizes && h.KeptBytes != nil {
				topic.Bytes += h.KeptBytes(t.ID, index)
			}
			p := t.Partition(index)
			if len(p.ELR) == 0 && p.LastKnownLeader != metadata.NoLeader {
				p.ELR = []int32{p.LastKnownLeader}
			}
			topic.Partitions = append(topic.Partitions, changes.KeptPartition{Candidates: p.ELR, Local: h.Keeps != nil && h.Keeps(t.ID, index)})
		}
		topics = append(topics, topic)
	}
	return topics
}

// changeKept restores or erases a deleted topic, or records the progress of its append. A restore could put its
// records under a name with other readers, so it needs Read on the old name. Renaming a topic needs
// Delete on it, and so does the progress, because nothing appends or warns of the records before it.
func (h *Handler) changeKept(ctx context.Context, c call, op backuprpc.Operation, target changes.Target) error {
	id, _ := metadata.ParseID(target.TopicID)
	img, erase, replace := h.Controller.Image(), op == changes.OpErase, op == changes.OpReplace
	t, live := kept.Find(img, id), img.TopicByID(id)
	may := func(operation Operation, topic string) bool {
		return h.authorize(c, operation, ResourceCluster, clusterName, acl.Tried) || h.authorizeTopic(c, operation, topic)
	}
	aclName := target.Name
	if t.WouldBeDisplaced(img, target.Name) {
		aclName = t.Name()
	}
	oldACLName := cmp.Or(t.DisplacedFrom(), t.Name())
	if aclName == t.Name() {
		aclName = oldACLName
	}
	req := &history.Request{TopicID: id, Erase: erase, Replace: replace, ValidateOnly: target.ValidateOnly, Origin: &changes.Origin{Actor: c.actor(), Action: changes.Erase}}
	switch {
	case !t.Exists() || !h.authorizeTopic(c, OpDescribe, t.Name()):
		return callErrorf(kerr.UnknownTopicID, "the deleted topic is not kept, or you may not see it")
	case (op == changes.OpAppended || op == changes.OpClaim) && !may(OpDelete, t.Name()):
		return callErrorf(kerr.TopicAuthorizationFailed, "appending needs the permission Delete on topic %s", t.DisplacedFrom())
	case op == changes.OpAppended:
		req.Appended = true
	case op == changes.OpClaim && (target.Claim == nil || target.Claim.Owner == "" || len(target.Claim.Owner) > claimOwnerBytesMax):
		return callErrorf(kerr.InvalidRequest, "a claim needs an owner of at most %d bytes", claimOwnerBytesMax)
	case op == changes.OpClaim:
		req.Claim = target.Claim
	case erase && !may(OpDelete, t.Name()):
		return callErrorf(kerr.TopicAuthorizationFailed, "erasing needs the permission Delete on topic %s", oldACLName)
	case !erase && (!h.authorizeTopic(c, OpRead, t.Name()) || !may(OpCreate, aclName)):
		return callErrorf(kerr.TopicAuthorizationFailed, "restoring needs the permissions Read on topic %s and Create on topic %s", oldACLName, aclName)
	case replace && !may(OpDelete, target.Name):
		return callErrorf(kerr.TopicAuthorizationFailed, "replacing needs the permission Delete on topic %s", target.Name)
	case replace && live != nil && (!h.authorizeTopic(c, OpRead, live.Name) || !may(OpDelete, live.Name)):
		return callErrorf(kerr.TopicAuthorizationFailed, "the topic was restored under another name, on which renaming it needs the permissions Read and Delete")
	case !erase:
		req.RestoreAs, req.Origin.Action = target.Name, changes.Restore
	}
	return h.sendHistory(ctx, req)
}

func (h *Handler) sendHistory(ctx context.Context, req *history.Request) error {
	ctx, cancel := context.WithTimeout(ctx, defaultRequestTimeout)
	defer cancel()
	defer meterOf(ctx).pause()()
	return req.Send(ctx, h.Controller)
}

// groupLogs is the optional interface of Groups that reads the offsets topic; see coord.Runtime.
type groupLogs interface {
	ReplayUntil(ctx context.Context, group string, untilMs int64, into coord.Machine) (complete bool, err error)
}

// pastOffsets returns a group's offsets at an earlier time. A node reads one log at a time for that.
func (h *Handler) pastOffsets(ctx context.Context, c call, id string, untilMs int64) (result changes.PastOffsets, err error) {
	logs, ok := h.Groups.(groupLogs)
	switch {
	case !h.authorize(c, OpRead, ResourceGroup, id, acl.Needed):
		return result, callErrorf(kerr.GroupAuthorizationFailed, "restoring offsets needs the permission Read on the group")
	case !ok:
		return result, callErrorf(kerr.UnsupportedVersion, "this coordinator keeps no earlier offsets")
	case !h.pastReads.TryLock():
		return result, callErrorf(kerr.CoordinatorLoadInProgress, "the coordinator is reading the earlier offsets of another group")
	}
	defer h.pastReads.Unlock()
	past := group.NewPast(id)
	complete, err := logs.ReplayUntil(ctx, id, min(untilMs, time.Now().UnixMilli()), past)
	if err != nil {
		return result, callErrorf(kerr.NotCoordinator, "reading the group's earlier offsets failed: %v", err)
	}
	result.Compacted = !complete
	past.Each(func(topic string, index int32, offset int64, text string) {
		if !h.canDescribe(c, ResourceTopic, topic) {
			result.Omitted++
			return
		}
		item := h.offsetItem(topic, index, offset, -1)
		item.Metadata = text
		result.Items = append(result.Items, item)
	})
	return result, nil
}
