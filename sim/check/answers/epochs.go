package answers

import (
	"time"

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
// generation that was not stored may be used twice.
type epochs struct {
	*Answers
	leaders     map[processPartition]*maxHistory
	sizes       map[processPartition]*maxHistory // partition counts of topics; the key's index is 0
	generations map[string]*maxHistory           // by group
}

// processPartition is a partition as one process sees it.
type processPartition struct {
	node    string
	process int
	partitionID
}

func newEpochs(a *Answers) epochs {
	return epochs{Answers: a, leaders: map[processPartition]*maxHistory{}, sizes: map[processPartition]*maxHistory{}, generations: map[string]*maxHistory{}}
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
		p.violate("generation-went-back", e.Answered, "%s let %s join generation %d of group %s, which had generation %d at %v",
			e.Server.Host, e.Client.Host, resp.Generation, req.Group, was.value, sinceStart(was.at))
	}
}
