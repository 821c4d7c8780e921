package vectors

import (
	"encoding/json"
	"fmt"
	"hash/crc32"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// restart restarts the broker, and waits until its partitions have leaders and its coordinators have
// loaded.
func (p *player) restart() {
	if !p.connected() {
		return
	}
	p.client.conn.Close()
	p.client, p.err = nil, p.restartBroker()
	for _, t := range p.allTopics() {
		p.awaitLeaders(*t.Topic, int32(len(t.Partitions)))
	}
	p.expectSoon("the error of ListGroups after a restart", func() any { return p.allGroups().ErrorCode }, 0)
	p.expectSoon("the error of ListTransactions after a restart", func() any { return p.allTransactions().ErrorCode }, 0)
}

func (p *player) allTopics() []kmsg.MetadataResponseTopic {
	return call[*kmsg.MetadataResponse](p, 12, kmsg.NewPtrMetadataRequest()).Topics
}

func (p *player) allGroups() *kmsg.ListGroupsResponse {
	return call[*kmsg.ListGroupsResponse](p, 5, kmsg.NewPtrListGroupsRequest())
}

func (p *player) allTransactions() *kmsg.ListTransactionsResponse {
	return call[*kmsg.ListTransactionsResponse](p, 2, kmsg.NewPtrListTransactionsRequest())
}

// settleTime lets work finish that earlier requests have started, such as writing markers.
const settleTime = 300 * time.Millisecond

// compareAcrossRestart checks that a restart preserves whatever earlier scripts have left behind.
func compareAcrossRestart(p *player) {
	time.Sleep(settleTime)
	groups := p.allGroups().Groups
	before := p.durableState(groups)
	p.restart()
	time.Sleep(settleTime)
	after := p.durableState(groups)
	for _, state := range []descriptions{before, after} {
		for _, name := range slices.Sorted(maps.Keys(state)) {
			p.expect("after a restart, "+name, after[name], before[name])
		}
	}
}

// descriptions holds responses in JSON, by what they describe.
type descriptions map[string]string

func (d descriptions) add(name string, response any) {
	encoded, err := json.Marshal(response)
	if err != nil {
		panic("vectors: cannot encode a response: " + err.Error()) // it has only plain fields
	}
	d[name] = string(encoded)
}

// durableState describes the state that the broker stores: topics, transactions, and the given
// groups.
func (p *player) durableState(groups []kmsg.ListGroupsResponseGroup) descriptions {
	d := descriptions{}
	for _, t := range p.allTopics() {
		if !t.IsInternal {
			p.describeStoredTopic(d, t)
		}
	}
	for _, g := range groups {
		p.describeStoredGroup(d, g)
	}
	for _, t := range p.allTransactions().TransactionStates {
		req := kmsg.NewPtrDescribeTransactionsRequest()
		req.TransactionalIDs = []string{t.TransactionalID}
		described := first(call[*kmsg.DescribeTransactionsResponse](p, 0, req).TransactionStates)
		p.expect("the listed producer ID of "+t.TransactionalID, t.ProducerID, described.ProducerID)
		d.add("transactional ID "+t.TransactionalID, described)
	}
	d.add("the quotas", call[*kmsg.DescribeClientQuotasResponse](p, 1, kmsg.NewPtrDescribeClientQuotasRequest()).Entries)
	d.add("the SCRAM users", call[*kmsg.DescribeUserSCRAMCredentialsResponse](p, 0, kmsg.NewPtrDescribeUserSCRAMCredentialsRequest()).Results)
	return d
}

func (p *player) describeStoredTopic(d descriptions, t kmsg.MetadataResponseTopic) {
	d.add("the ID of topic "+*t.Topic, t.TopicID)
	for _, each := range t.Partitions {
		name := fmt.Sprintf("%s-%d", *t.Topic, each.Partition)
		list := func(timestamp int64) kmsg.ListOffsetsResponseTopicPartition {
			return first(first(call[*kmsg.ListOffsetsResponse](p, 8, listOffsetsRequest(*t.Topic, each.Partition, timestamp)).Topics).Partitions)
		}
		end := list(latestOffset).Offset
		if d.add("the end of "+name, end); end == 0 {
			continue
		}
		d.add("the latest timestamp of "+name, list(maxTimestamp))
		fetch := p.fetchRequest(0, -1, fetchPart{*t.Topic, each.Partition, list(earliestOffset).Offset})
		fetch.IsolationLevel, fetch.MaxWaitMillis = 1, 0
		fetched := first(first(call[*kmsg.FetchResponse](p, 12, fetch).Topics).Partitions)
		d.add("the checksum of "+name, crc32.ChecksumIEEE(fetched.RecordBatches))
		fetched.RecordBatches = nil
		d.add("a fetch from "+name, fetched)
		for _, producer := range p.producersOf(*t.Topic, each.Partition) {
			// A restart expires idle producers whose batches have the scripts' old timestamps.
			if producer.CurrentTxnStartOffset >= 0 || time.Since(time.UnixMilli(producer.LastTimestamp)) < time.Hour {
				d.add(fmt.Sprintf("producer %d of %s", producer.ProducerID, name), producer)
			}
		}
	}
}

func (p *player) producersOf(topic string, partition int32) []kmsg.DescribeProducersResponseTopicPartitionActiveProducer {
	req := kmsg.NewPtrDescribeProducersRequest()
	req.Topics = []kmsg.DescribeProducersRequestTopic{{Topic: topic, Partitions: []int32{partition}}}
	return first(first(call[*kmsg.DescribeProducersResponse](p, 0, req).Topics).Partitions).ActiveProducers
}

func (p *player) describeStoredGroup(d descriptions, g kmsg.ListGroupsResponseGroup) {
	name := "group " + g.Group
	d.add("the offsets of "+name, p.committedOffsets(g.Group))
	switch g.GroupType {
	case "consumer":
		d.add(name, p.consumerGroupState(g.Group))
	case "share":
		d.add(name, p.shareGroupState(g.Group))
	case "streams":
		d.add(name, p.streamsGroupState(g.Group))
	default:
		if g.GroupState == "Stable" { // a rebalance is not stored
			d.add(name, p.classicGroupState(g.Group))
		}
	}
}

func (p *player) committedOffsets(group string) []kmsg.OffsetFetchResponseGroupTopic {
	req := kmsg.NewPtrOffsetFetchRequest()
	req.RequireStable, req.Groups = true, []kmsg.OffsetFetchRequestGroup{{Group: group, MemberEpoch: -1}}
	return first(call[*kmsg.OffsetFetchResponse](p, 9, req).Groups).Topics
}

func (p *player) classicGroupState(group string) kmsg.DescribeGroupsResponseGroup {
	req := kmsg.NewPtrDescribeGroupsRequest()
	req.Groups = []string{group}
	return first(call[*kmsg.DescribeGroupsResponse](p, 5, req).Groups)
}

func (p *player) consumerGroupState(group string) kmsg.ConsumerGroupDescribeResponseGroup {
	req := kmsg.NewPtrConsumerGroupDescribeRequest()
	req.Groups = []string{group}
	return first(call[*kmsg.ConsumerGroupDescribeResponse](p, 1, req).Groups)
}

func (p *player) shareGroupState(group string) kmsg.ShareGroupDescribeResponseGroup {
	req := kmsg.NewPtrShareGroupDescribeRequest()
	req.GroupIDs = []string{group}
	return first(call[*kmsg.ShareGroupDescribeResponse](p, 1, req).Groups)
}

func (p *player) streamsGroupState(group string) kmsg.StreamsGroupDescribeResponseGroup {
	req := kmsg.NewPtrStreamsGroupDescribeRequest()
	req.Groups = []string{group}
	return first(call[*kmsg.StreamsGroupDescribeResponse](p, 0, req).Groups)
}
