package controller

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/metadata"
)

// A string that doesn't fit into a metadata record must be rejected without crashing any node.
func TestOversizedStringsAreRejected(t *testing.T) {
	synctest.Test(t, testOversizedStringsAreRejected)
}

func testOversizedStringsAreRejected(t *testing.T) {
	c := newCluster(t)
	n := c.start(1, nil)
	c.waitAlive(5 * time.Second)
	createTopic(t, n, "t", 1, 1)
	value := strings.Repeat("0:1,", 1<<18) + "0:1"
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	resource := kmsg.NewIncrementalAlterConfigsRequestResource()
	resource.ResourceType, resource.ResourceName = kmsg.ConfigResourceTypeTopic, "t"
	one := kmsg.NewIncrementalAlterConfigsRequestResourceConfig()
	one.Name, one.Value = "leader.replication.throttled.replicas", &value
	resource.Configs = append(resource.Configs, one)
	req.Resources = append(req.Resources, resource)
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
	defer cancel()
	resp, err := n.Request(ctx, req)
	if err != nil {
		t.Fatal(err)
	}
	if got := resp.(*kmsg.IncrementalAlterConfigsResponse).Resources[0].ErrorCode; got != kerr.InvalidConfig.Code {
		t.Errorf("error code = %d, want INVALID_CONFIG", got)
	}

	quotas := kmsg.NewPtrAlterClientQuotasRequest()
	entry, entity, rate := kmsg.NewAlterClientQuotasRequestEntry(), kmsg.NewAlterClientQuotasRequestEntryEntity(), kmsg.NewAlterClientQuotasRequestEntryOp()
	entity.Type, entity.Name = "client-id", &value
	rate.Key, rate.Value = "producer_byte_rate", 1
	entry.Entity, entry.Ops = append(entry.Entity, entity), append(entry.Ops, rate)
	quotas.Entries = append(quotas.Entries, entry)
	resp, err = n.Request(ctx, quotas)
	if err != nil {
		t.Fatal(err)
	}
	if got := resp.(*kmsg.AlterClientQuotasResponse).Entries[0].ErrorCode; got != kerr.InvalidRequest.Code {
		t.Errorf("error code = %d, want INVALID_REQUEST", got)
	}
	createTopic(t, n, "u", 1, 1)
}

// A request whose records exceed the batch limit is rejected, while concurrent requests succeed.
func TestOversizedBatchIsRejected(t *testing.T) { synctest.Test(t, testOversizedBatchIsRejected) }

func testOversizedBatchIsRejected(t *testing.T) {
	c := newCluster(t)
	n := c.start(1, nil)
	c.waitAlive(5 * time.Second)
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	value := strings.Repeat("a", 32_000)
	for i := range metadata.MaxBatchBytes/len(value) + 1 {
		resource := kmsg.NewIncrementalAlterConfigsRequestResource()
		resource.ResourceType, resource.ResourceName = kmsg.ConfigResourceTypeClientMetrics, fmt.Sprint("m", i)
		resource.Configs = []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "metrics", Value: &value}}
		req.Resources = append(req.Resources, resource)
	}
	refused := make(chan error, 1)
	go func() {
		_, err := n.Request(t.Context(), req)
		refused <- err
	}()
	createTopic(t, n, "t", 1, 1)
	if err := <-refused; !errors.Is(err, errUnsupported) {
		t.Errorf("Request = %v, want errUnsupported", err)
	}
	createTopic(t, n, "u", 1, 1)
}

// Clients can add metadata until it exceeds the limit of a batch. Nodes must still be able to start.
func TestSnapshotMayBeLargerThanABatch(t *testing.T) {
	var batch metadata.Batch
	value := strings.Repeat("1", 1<<20)
	for i := range metadata.MaxBatchBytes/len(value) + 1 {
		resource := metadata.ConfigResource{Type: metadata.ResourceGroup, Name: fmt.Sprint("g", i)}
		batch.Records = append(batch.Records, &metadata.ConfigRecord{Resource: resource, Key: "key", Value: value})
	}
	image, _, err := metadata.NewImage().Apply(batch)
	if err != nil {
		t.Fatal(err)
	}
	snapshot := metadata.AppendSnapshot(make([]byte, 0, metadata.MaxBatchBytes+2<<20), image)
	if _, err := readImage(bytes.NewReader(snapshot)); err != nil || len(snapshot) <= metadata.MaxBatchBytes {
		t.Errorf("a snapshot of %d bytes: got error %v, want none, and more than MaxBatchBytes", len(snapshot), err)
	}
}
