package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"time"

	"odradek/broker/base/pause"
)

// node is an odradek process.
type node struct {
	dir, address string
	args         []string
	process      *exec.Cmd
}

// newNode returns the nth node. The first of its cluster is the only controller.
func newNode(dir string, n, first int) *node {
	address := func(index int) string { return fmt.Sprint("127.0.0.1:", *port+index-1) }
	nd := &node{dir: filepath.Join(dir, fmt.Sprint("node-", n)), address: address(n)}
	nd.args = []string{"serve", "--data", nd.dir, "--node-id", fmt.Sprint(n), "--listen", nd.address, "--controllers", fmt.Sprint(first, "@", address(first+3))}
	for _, setting := range []string{
		"remote.log.storage.url=" + storeURL(dir, first), "remote.log.manager.task.interval.ms=200", "remote.log.chunk.bytes=300", "remote.backup.exclude.topics=*",
		"log.cleaner.backoff.ms=100", "log.retention.check.interval.ms=200", "log.scrub.interval.ms=2000",
		"group.initial.rebalance.delay.ms=0", "offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1",
	} {
		nd.args = append(nd.args, "--set", setting)
	}
	return nd
}

func storeURL(dir string, first int) string { return fmt.Sprint("file://", dir, "/store-", first) }

func (n *node) start(ctx context.Context) error {
	log, err := os.Create(n.dir + ".log")
	if err != nil {
		return err
	}
	defer log.Close()
	process := exec.Command(*program, n.args...)
	process.Stderr = log
	if err := process.Start(); err != nil {
		return err
	}
	n.process = process
	return n.awaitLog(ctx, "msg=serving")
}

func (n *node) stop(signal syscall.Signal) {
	if n.process != nil {
		_ = n.process.Process.Signal(signal) // It may have exited already.
		_ = n.process.Wait()
		n.process = nil
	}
}

func (n *node) awaitLog(ctx context.Context, text string) error {
	return eventually(ctx, func() error {
		log, err := os.ReadFile(n.dir + ".log")
		if err == nil && !bytes.Contains(log, []byte(text)) {
			err = fmt.Errorf("the node has not logged %q:\n%s", text, log)
		}
		return err
	})
}

// firstSegment returns the name of the file in which a topic's log began.
func (n *node) firstSegment(topic string) string {
	return filepath.Join(n.dir, topic+"-0", fmt.Sprintf("%020d.log", 0))
}

// restartDamaged restarts the node with a flipped bit in a topic's log, and waits for the repair.
func (n *node) restartDamaged(ctx context.Context, topic string) error {
	n.stop(syscall.SIGTERM)
	segment, err := os.ReadFile(n.firstSegment(topic))
	if err != nil {
		return err
	}
	segment[len(segment)-1] ^= 1
	if err := errors.Join(os.WriteFile(n.firstSegment(topic), segment, 0o644), n.start(ctx)); err != nil {
		return err
	}
	return n.awaitLog(ctx, "segment repaired")
}

// odradek runs a command of the broker's program.
func odradek(ctx context.Context, args ...string) error {
	if out, err := exec.CommandContext(ctx, *program, args...).CombinedOutput(); err != nil {
		return fmt.Errorf("odradek %v: %w: %s", args, err, out)
	}
	return nil
}

// timeout limits each wait, and each run of a client.
const timeout = 90 * time.Second

// eventually waits until a condition returns nil.
func eventually(ctx context.Context, condition func() error) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for {
		if err := condition(); err == nil || !pause.For(ctx, 200*time.Millisecond) {
			return err
		}
	}
}
