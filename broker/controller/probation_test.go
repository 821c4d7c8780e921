package controller

import (
	"testing"

	"odradek/broker/base/testutil"
	"odradek/broker/metadata"
)

func TestOnlyANewlyRegisteredLeaderEndsTheProbationOfAPartition(t *testing.T) {
	key := partitionKey{topic: metadata.UUID{1}}
	ledBy := func(leader int32) metadata.Record {
		return &metadata.PartitionRecord{TopicID: key.topic, Partition: metadata.Partition{Replicas: []int32{1, 2}, ISR: []int32{leader}, Leader: leader}}
	}
	register := func(id int32, epoch int64) metadata.Record {
		return &metadata.BrokerRecord{Broker: metadata.Broker{ID: id, Epoch: epoch}}
	}
	image := metadata.NewImage()
	apply := func(records ...metadata.Record) {
		var err error
		image, _, err = image.Apply(metadata.Batch{BaseVersion: image.Version, Records: records})
		testutil.Must(t, err)
	}
	apply(register(1, 1), register(2, 1), &metadata.TopicRecord{ID: key.topic, Name: "t"}, ledBy(2))
	p := newProbation(image)

	apply(ledBy(1), register(1, 2), ledBy(2))
	if p.observeChange(image, key); !p.unused[key] {
		t.Error("the partition counts as used, but node 1 lost its leadership in the batch in which it registered")
	}
	apply(ledBy(1))
	if p.observeChange(image, key); p.unused[key] {
		t.Error("the partition counts as unused, but node 1 leads")
	}
}
