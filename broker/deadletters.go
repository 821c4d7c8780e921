package broker

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/internal/deadletter"
	"odradek/broker/metrics"
	"odradek/broker/protocol/problem"
)

// newLetterWriter returns the writer of share groups' dead letters.
func (b *Broker) newLetterWriter() *deadletter.Writer {
	return deadletter.NewWriter(deadletter.Config{
		Image: b.controller.Image, Layers: b.layers, Replicas: b.replicas, ACLs: b.acls, Timeout: b.node.Shares.WriteTimeout,
		RequestBytesMax: int(b.node.RequestBytesMax),
		Create:          func(topic, user string) string { return b.handler.EnsureDeadLetterTopic(topic, user) },
		Send: func(ctx context.Context, node int32, req kmsg.Request, parse func(kmsg.Response) int16) error {
			return b.shares.letters.send(ctx, addressOf(b.controller.Image(), node), req, parse)
		},
	})
}

// letterProblems returns a problem for each share-partition whose dead letters can't be written.
func (b *Broker) letterProblems() (found []problem.Problem) {
	for _, blocked := range b.shares.partitions.BlockedLetters(b.controller.Image()) {
		found = append(found, problem.Problem{
			Kind: problem.DeadLettersFailed, Topic: blocked.Topic, Partition: blocked.Partition,
			StartOffset: blocked.Pending[0].First, EndOffset: blocked.Pending[len(blocked.Pending)-1].Last + 1,
			Detail: fmt.Sprintf("group %q: %s", blocked.Group, blocked.Detail),
		})
	}
	slices.SortFunc(found, compareProblems)
	return found
}

func compareProblems(a, b problem.Problem) int {
	return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition), cmp.Compare(a.Detail, b.Detail))
}

func (b *Broker) measureLetters(m *metrics.Measures) {
	for _, blocked := range b.shares.partitions.BlockedLetters(b.controller.Image()) {
		for _, r := range blocked.Pending {
			m.Add(metrics.DeadLettersBlocked, float64(r.Last-r.First+1), blocked.Group, blocked.Topic, blocked.Reason)
		}
	}
}
