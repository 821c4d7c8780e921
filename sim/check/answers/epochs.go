package answers

import (
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/sim/requests"
)

func sinceStart(at int64) time.Duration { return time.Duration(at) }

// epochs checks leader epochs and group generations.
//
// A process never returns a lower leader epoch or partition count than before, because its metadata
// only advances. Another process may lag behind.
//
// A classic group's generation is stored when its leader has sent the assignment, before the
// members get their SyncGroup responses. After that, no member may join an earlier generation. A
// generation that was not stored may be used twice. A group starts over when it is deleted, and has no
// generations while it is converted to the protocol of KIP-848.
type epochs struct {
	*Answers
	leaders     map[processPartition]*maxHistory
	sizes       map[processPartition]*maxHistory // partition counts of topics; the key's index is 0
	generations map[string]*maxHistory           // by group
	// replacements holds, by group, the requests that may have deleted or converted it.
	replacements map[string][]*replacement
}

// A replacement is a request that may start a group over until the given time. Without a response, it may
// do so at any time.
type replacement struct {
	by    *requests.Exchange
	until int64
}

// processPartition is a partition as one process sees it.
type processPartition struct {
	node    string
	process int
	partitionID
}

func newEpochs(a *Answers) epochs {
	return epochs{Answers: a, leaders: map[processPartition]*maxHistory{}, sizes: map[processPartition]*maxHistory{}, generations: map[string]*maxHistory{}, replacements: map[string][]*replacement{}}
}

// entry returns the entry for a key, and creates it if necessary.
func entry[K comparable, V any](of map[K]*V, key K) *V {
	if of[key] == nil {
		of[key] = new(V)
	}
	return of[key]
}

func (p *epochs) metadata(e *requests.Exchange, resp *kmsg.MetadataResponse) {
	node := e.Server.Host
	checkMonotonic := func(of map[processPartition]*maxHistory, key processPartition, value int64, what string) {
		before := entry(of, key)
		if was, ok := before.before(e.Sent); ok && value < was.value {
			p.violate("metadata-went-back", e.Answered, "%s sent %s the %s %d for %s, but had returned %d at %v", node, e.Client.Host, what, value, p.String(key.partitionID), was.value, sinceStart(was.at))
		}
		before.add(e.Answered, value)
	}
	for i := range resp.Topics {
		t := &resp.Topics[i]
		if t.ErrorCode != 0 || t.TopicID == (topicID{}) {
			continue
		}
		checkMonotonic(p.sizes, processPartition{node, p.processes[node], partitionID{t.TopicID, 0}}, int64(len(t.Partitions)), "partition count")
		for j := range t.Partitions {
			part := &t.Partitions[j]
			if part.LeaderEpoch >= 0 {
				checkMonotonic(p.leaders, processPartition{node, p.processes[node], partitionID{t.TopicID, part.Partition}}, int64(part.LeaderEpoch), "leader epoch")
			}
		}
	}
}

func (p *epochs) synced(e *requests.Exchange, resp *kmsg.SyncGroupResponse) {
	if req := e.Kept.(*kmsg.SyncGroupRequest); resp.ErrorCode == 0 {
		entry(p.generations, req.Group).add(e.Answered, int64(req.Generation))
	}
}

func (p *epochs) joined(e *requests.Exchange, resp *kmsg.JoinGroupResponse) {
	req := e.Kept.(*kmsg.JoinGroupRequest)
	expires := p.Plan.Cluster.OffsetsRetention() > 0 // A group that has expired starts over.
	if resp.ErrorCode != 0 || expires || p.commits.mayLose || p.commits.forgotten[req.Group] || !p.coordinates(e.Server.Host, offsetsTopic, req.Group, e.Sent) {
		return
	}
	if was, ok := entry(p.generations, req.Group).before(e.Sent); ok && int64(resp.Generation) < was.value {
		if slices.ContainsFunc(p.replacements[req.Group], func(r *replacement) bool { return r.until >= was.at }) {
			delete(p.generations, req.Group)
			return
		}
		p.violate("generation-went-back", e.Answered, "%s let %s join generation %d of group %s, which had generation %d at %v",
			e.Server.Host, e.Client.Host, resp.Generation, req.Group, was.value, sinceStart(was.at))
	}
}

// onReplaceRequest records a request that deletes groups, or with which a member of KIP-848 joins one.
func (p *epochs) onReplaceRequest(e *requests.Exchange, groups ...string) {
	for _, group := range groups {
		p.replacements[group] = append(p.replacements[group], &replacement{e, math.MaxInt64})
	}
}

// onDeleteGroupsResponse limits when a deletion has taken effect. One that found members has not.
func (p *epochs) onDeleteGroupsResponse(e *requests.Exchange, resp *kmsg.DeleteGroupsResponse) {
	for _, g := range resp.Groups {
		for _, r := range p.replacements[g.Group] {
			switch {
			case r.by != e:
			case g.ErrorCode == 0:
				r.until = e.Answered
			case g.ErrorCode == kerr.NonEmptyGroup.Code || g.ErrorCode == kerr.GroupIDNotFound.Code:
				r.until = 0
			}
		}
	}
}
