package released

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/testutil"
)

// This file writes and tests what format 5 adds: records that wait for their dead letters.

// releasesWithLetters lists the releases whose archives have waiting dead letters.
var releasesWithLetters = []string{"d28ddae3", "f35f1b53", "e7b7b3a2", "fbe21066"}

const (
	jobsTopic   = "jobs"
	jobsGroup   = "workers"
	letterTopic = "dlq.jobs"
)

// fillFormat5 has a share group reject two records while its dead-letter topic does not exist.
func fillFormat5(ctx context.Context, t *testing.T, address string) {
	t.Helper()
	cl, err := client(address)
	testutil.Must(t, err)
	defer cl.Close()
	_, err = kadm.NewClient(cl).CreateTopic(ctx, 1, 1, map[string]*string{"retention.ms": value("-1")}, jobsTopic)
	testutil.Must(t, err)
	req := &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: jobsGroup,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{
			{Name: "share.auto.offset.reset", Value: value("earliest")},
			{Name: "errors.deadletterqueue.topic.name", Value: value(letterTopic)},
			{Name: "errors.deadletterqueue.copy.record.enable", Value: value("true")},
		},
	}}}
	resp, err := req.RequestWith(ctx, cl)
	testutil.Must(t, err)
	testutil.Must(t, kerr.ErrorForCode(resp.Resources[0].ErrorCode))
	runJobs(ctx, t, address, kgo.AckAccept, kgo.AckReject, kgo.AckAccept, kgo.AckReject)
}

// runJobs produces one record per outcome, and acknowledges it in the share group. The group must
// receive no other record.
func runJobs(ctx context.Context, t *testing.T, address string, outcomes ...kgo.AckStatus) {
	t.Helper()
	member, err := client(address, kgo.ConsumeTopics(jobsTopic), kgo.ShareGroup(jobsGroup))
	testutil.Must(t, err)
	defer member.Close()
	for i, outcome := range outcomes {
		job := &kgo.Record{Topic: jobsTopic, Timestamp: timestamp(i), Value: fmt.Appendf(nil, "job %d", i)}
		testutil.Must(t, member.ProduceSync(ctx, job).FirstErr())
		for _, r := range poll(ctx, t, member, 1) {
			if r.Offset != job.Offset {
				t.Fatalf("the share group received offset %d, want only %d", r.Offset, job.Offset)
			}
			r.Ack(outcome)
		}
		testutil.Must(t, member.FlushAcks(ctx))
	}
}

// poll waits for at least n records.
func poll(ctx context.Context, t *testing.T, consumer *kgo.Client, n int) (records []*kgo.Record) {
	t.Helper()
	for len(records) < n {
		fetches := consumer.PollFetches(ctx)
		testutil.Must(t, fetches.Err())
		records = append(records, fetches.Records()...)
	}
	return records
}

func TestDataOfReleasesKeepsWaitingDeadLetters(t *testing.T) {
	for _, release := range releasesWithLetters {
		for _, state := range []string{"clean", "killed"} {
			t.Run(release+" "+state, func(t *testing.T) {
				t.Parallel()
				dir := t.TempDir()
				unpack(t, filepath.Join("testdata", release, state+".tar.zst"), dir)
				address, stop := serve(t, dir, true)
				defer stop()
				ctx, cancel := context.WithTimeout(t.Context(), requestTimeout)
				defer cancel()
				reader, err := client(address)
				testutil.Must(t, err)
				defer reader.Close()
				_, err = kadm.NewClient(reader).CreateTopic(ctx, 1, 1, map[string]*string{"errors.deadletterqueue.group.enable": value("true")}, letterTopic)
				testutil.Must(t, err)

				runJobs(ctx, t, address, kgo.AckAccept) // a fetch resumes the letters
				reader.AddConsumeTopics(letterTopic)
				var got []string
				for _, letter := range poll(ctx, t, reader, 2) {
					got = append(got, string(letter.Value))
				}
				if want := []string{"job 1", "job 3"}; !slices.Equal(got, want) {
					t.Errorf("the dead letters are %q, want %q", got, want)
				}
			})
		}
	}
}
