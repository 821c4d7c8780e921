package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/bench"
	"odradek/internal/base/pause"
)

// The topics. The rows disturb largeTopic and expiringTopic, and measure a producer of otherTopic.
const largeTopic, expiringTopic, otherTopic = "large", "expiring", "other"

const (
	volumeRecordBytes  = 16_000
	expiringPartitions = 100
	// rowTimeout bounds each row, including its preparation.
	rowTimeout = 15 * time.Minute
)

// volume measures the rows of one size, in order. Each row leaves the cluster as the next needs it.
type volume struct {
	*cluster
	size    volumeSize
	client  *kgo.Client
	admin   *kadm.Client
	figures []figure
}

func (v *volume) add(name string, value float64) {
	fmt.Printf("  %s: %s\n", name, number(value))
	v.figures = append(v.figures, figure{name, value})
}

func (v *volume) measure(ctx context.Context) (err error) {
	if v.client, err = v.connect(); err != nil {
		return err
	}
	defer v.client.Close()
	defer func() { err = errors.Join(err, v.removeLimits()) }()
	v.admin = kadm.NewClient(v.client)
	for _, row := range []func(context.Context) error{v.createTopics, v.crashes, v.coldRead, v.elections, v.retention, v.compact, v.newReplica} {
		ctx, cancel := context.WithTimeout(ctx, rowTimeout)
		err := row(ctx)
		cancel()
		if err != nil {
			return err
		}
	}
	return nil
}

func (v *volume) createTopics(ctx context.Context) error {
	return cmp.Or(v.create(ctx, otherTopic, [][]int32{{1, 2, 3}, {2, 3, 1}, {3, 1, 2}}),
		v.create(ctx, expiringTopic, repeated(expiringPartitions, 1, 2, 3)),
		v.create(ctx, largeTopic, repeated(v.size.partitions, 1, 2)), v.awaitISRs(ctx))
}

func (v *volume) crashes(ctx context.Context) error {
	bytes := v.size.gigabytes * 1e9
	if err := v.fill(ctx, largeTopic, v.size.partitions, bytes, 0); err != nil {
		return err
	}
	memory, err := v.anonymousMemory(ctx, 1)
	if err != nil {
		return err
	}
	v.add("memory without mapped files, MB", memory/1e6)
	if err := v.restart(ctx, syscall.SIGKILL, "run", "start after kill -9"); err != nil {
		return err
	}
	if err := v.fill(ctx, largeTopic, v.size.partitions, min(bytes/4, 500e6), 0); err != nil {
		return err
	}
	return v.restart(ctx, syscall.SIGKILL, "reboot", "start after a power loss")
}

// restart stops node 1, and measures its start with a command of slowVolumeScript.
func (v *volume) restart(ctx context.Context, signal syscall.Signal, command, name string) error {
	if err := v.stop(ctx, 1, signal); err != nil {
		return err
	}
	if err := v.makeCold(ctx); err != nil {
		return err
	}
	began := time.Now()
	if err := v.slowVolume(1, command, nodesScript, v.program, v.dir, "start", "1"); err != nil {
		return err
	}
	if err := v.awaitISRs(ctx); err != nil {
		return err
	}
	v.add(name+", s", time.Since(began).Seconds())
	pid, err := v.pid(ctx, 1)
	if err != nil {
		return err
	}
	usage, err := bench.UsageOf([]int{pid})
	v.add(name+", MB read", float64(usage.DiskReadBytes)/1e6)
	return cmp.Or(err, v.electPreferred(ctx))
}

func (v *volume) coldRead(ctx context.Context) error {
	latency, err := v.observe(ctx, func() error {
		consumer, err := v.connect(kgo.ConsumeTopics(largeTopic))
		if err != nil {
			return err
		}
		defer consumer.Close()
		const duration = 12 * time.Second
		ctx, cancel := context.WithTimeout(ctx, duration)
		defer cancel()
		records := 0
		for ctx.Err() == nil {
			records += consumer.PollFetches(ctx).NumRecords()
		}
		v.add("a consumer reads cold data, MB/s", float64(records)*volumeRecordBytes/1e6/duration.Seconds())
		return nil
	})
	v.add("a consumer reads cold data: producer's p99, ms", float64(latency.ValueAtQuantile(99))/1e3)
	return err
}

func (v *volume) elections(ctx context.Context) error {
	producer, err := v.connect(kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite())
	if err != nil {
		return err
	}
	defer producer.Close()
	// An offset that is acknowledged twice was truncated in between.
	var truncations atomic.Int64
	last := make([]int64, v.size.partitions)
	acknowledged := func(r *kgo.Record, err error) {
		if err != nil {
			return
		}
		if r.Offset <= last[r.Partition] {
			truncations.Add(1)
		}
		last[r.Partition] = r.Offset
	}
	err = v.addWait(ctx, "elections", func() error {
		defer every(time.Millisecond, func(turn int32) {
			for i := range int32(8) {
				producer.TryProduce(ctx, &kgo.Record{Topic: largeTopic, Partition: (8*turn + i) % v.size.partitions, Key: []byte("k"), Value: []byte("v")}, acknowledged)
			}
		})()
		for _, replicas := range [][]int32{{2, 1}, {1, 2}, {2, 1}, {1, 2}} {
			pause.For(ctx, 2*time.Second)
			if err := cmp.Or(v.reassign(ctx, replicas...), v.electPreferred(ctx), v.fill(ctx, largeTopic, v.size.partitions, 0, 0)); err != nil {
				return err
			}
		}
		return v.awaitISRs(ctx)
	})
	v.add("elections: truncations of acknowledged records", float64(truncations.Load()))
	return err
}

func (v *volume) retention(ctx context.Context) error {
	pid, err := v.pid(ctx, 3)
	if err = cmp.Or(err, v.fill(ctx, expiringTopic, expiringPartitions, 0, 0)); err != nil {
		return err
	}
	return v.addWait(ctx, "retention with slow fsync", func() error {
		traced, detach := context.WithCancel(ctx)
		defer detach()
		strace := exec.CommandContext(traced, "strace", "-f", "-o", os.DevNull, "-e", "trace=fsync,fdatasync", "-e", "inject=fsync,fdatasync:delay_enter=100ms", "-p", strconv.Itoa(pid))
		strace.Cancel = func() error { return strace.Process.Signal(os.Interrupt) }
		if err := strace.Start(); err != nil {
			return err
		}
		err := cmp.Or(v.configure(ctx, expiringTopic, "retention.ms", "1"), poll(ctx, "retention", func() bool {
			starts, err := v.admin.ListStartOffsets(ctx, expiringTopic)
			done := err == nil
			starts.Each(func(o kadm.ListedOffset) { done = done && o.Offset > 0 })
			return done
		}))
		pause.For(ctx, 5*time.Second)
		if tracer, _ := statusField(pid, "TracerPid"); tracer == 0 {
			err = cmp.Or(err, errors.New("strace has not attached to node 3"))
		}
		err = cmp.Or(err, v.fill(ctx, otherTopic, 3, 0, 0))
		detach()
		_ = strace.Wait() // it was interrupted
		return err
	})
}

// compact leaves one compacted replica of the large topic, on a node that was restarted since.
func (v *volume) compact(ctx context.Context) error {
	err := cmp.Or(v.removeLimits(), v.reassign(ctx, 1), v.configure(ctx, largeTopic, "segment.ms", "1800000"), v.configure(ctx, largeTopic, "cleanup.policy", "compact"))
	if err != nil {
		return err
	}
	// A record with a late timestamp closes the active segment, but only once the leader has applied segment.ms.
	var failed error
	stop := every(15*time.Second, func(int32) { failed = cmp.Or(failed, v.fill(ctx, largeTopic, v.size.partitions, 0, 45*time.Minute)) })
	err = poll(ctx, "compaction", func() bool { return v.compactedPartitions() == int(v.size.partitions) })
	stop()
	if err := cmp.Or(err, failed); err != nil {
		return err
	}
	return v.restart(ctx, syscall.SIGTERM, "run", "start after a clean stop")
}

func (v *volume) newReplica(ctx context.Context) error {
	return v.addWait(ctx, "a compacted topic gets a replica", func() error {
		err := v.reassign(ctx, 1, 2)
		pause.For(ctx, 20*time.Second)
		return err
	})
}

func (v *volume) addWait(ctx context.Context, name string, action func() error) error {
	latency, err := v.observe(ctx, action)
	v.add(name+": another topic waits, s", float64(latency.Max())/1e6)
	return err
}
