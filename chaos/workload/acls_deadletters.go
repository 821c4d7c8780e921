package workload

import (
	"context"
	"io"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"odradek/broker/base/pause"
	"odradek/chaos"
	"odradek/chaos/extreme"
	"odradek/linearizability/history"
)

// divertedName names the group and the dead-letter topic on which GuardDeadLetters grants permissions.
const divertedName = "dlq.diverted"

// GuardDeadLetters tests the permissions of dead-letter queues until ctx is done. A user who may
// configure a group, but not read its topic, tries to direct its dead letters to the queue of the
// other group, and then to the user's own topic, while root rejects records. Each success is written
// to out as a [RightsEvent].
func GuardDeadLetters(ctx context.Context, p *Process, other chaos.ShareGroup, start time.Time, out io.Writer) error {
	g, member := &guard{process: p, start: start, out: out}, *p
	member.Options = []kgo.Opt{kgo.SASL(plain.Auth{User: RightsRoot, Pass: RightsRoot}.AsMechanism())}
	member.History = history.NewRecorder(history.NewLineWriter(io.Discard), p.Name, g.now)
	root, err := member.client()
	if err != nil {
		return err
	}
	defer root.Close()
	user, err := g.user(TenantUser, 0)
	if err != nil {
		return err
	}
	defer user.Close()
	own := *other.DeadLetters
	own.Name = divertedName
	if err := create(ctx, newAdmin(root), own); err != nil && ctx.Err() == nil {
		return err
	}
	for alterGroup(ctx, user, divertedName, queueSettings(own.Name)) != nil && pause.For(ctx, retryBackoffMax) {
		// The next attempt shows whether this has succeeded.
		_, _ = extreme.Grant(TenantUser, divertedName, kmsg.ACLOperationAll).RequestWith(ctx, root)
	}
	if alterGroup(ctx, user, divertedName+"-2", queueSettings(other.DeadLetters.Name)) == nil {
		g.record(RightsEvent{To: g.now(), Diverted: "to a topic that it may not write to"})
	}
	stopped := make(chan error, 1)
	go func() {
		stopped <- ShareMember(ctx, &member, chaos.ShareGroup{Name: divertedName, Topics: other.Topics[:1], Reject: 1, Pause: chaos.Duration(time.Second)}, 0)
	}()
	for pause.For(ctx, strangerPause) {
		if _, end, err := offsets(ctx, newAdmin(root), topicPartition{own.Name, 0}); err == nil && end > 0 {
			g.record(RightsEvent{To: g.now(), Diverted: "from a topic that it may not read"})
		}
	}
	return <-stopped
}
