package main

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/internal/pause"
)

// behindPause is the pause before a broker that lacks a change is asked again.
const behindPause = 10 * time.Millisecond

// A changeCheck asks one broker whether it has a change.
type changeCheck func(ctx context.Context, broker kmsg.Requestor) (bool, error)

// everywhere waits until every broker has a change that the cluster has accepted, so that the next command of a script finds it in force. The change is
// made, so that nothing fails here: brokers that still lack it after answerMax are named in a warning, and those that can't be asked are passed over.
func (p patience) everywhere(ctx context.Context, client *kgo.Client, has changeCheck) {
	ctx, cancel := context.WithTimeout(ctx, min(p.total, answerMax))
	defer cancel()
	cluster, err := metadataOf(ctx, client)
	if err != nil {
		return
	}
	behind := make([]bool, len(cluster.Brokers))
	var asking sync.WaitGroup
	for i, broker := range cluster.Brokers {
		asking.Go(func() { behind[i] = staysBehind(ctx, client.Broker(int(broker.NodeID)), has) })
	}
	asking.Wait()
	for i, broker := range cluster.Brokers {
		if behind[i] {
			fmt.Fprintf(p.out, "odradek: warning: broker %d does not have the change yet\n", broker.NodeID)
		}
	}
}

// staysBehind says whether a broker's last answer, before ctx or the connection ends, is that it lacks a change.
func staysBehind(ctx context.Context, broker kmsg.Requestor, has changeCheck) (behind bool) {
	for {
		done, err := has(ctx, broker)
		if err != nil {
			return behind
		}
		if done {
			return false
		}
		behind = true
		if !pause.For(ctx, behindPause) {
			return true
		}
	}
}
