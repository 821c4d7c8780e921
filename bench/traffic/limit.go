package main

import (
	"context"
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"golang.org/x/sync/errgroup"

	"odradek/bench"
	"odradek/internal/base/pause"
)

const batchHeaderBytes = 61

// bareCores returns the CPU use of only the writes and syncs that a durable workload requires,
// without a broker or a network. It uses one file per replica, in a new directory below parent.
func bareCores(ctx context.Context, parent string, w bench.Workload) (cores float64, err error) {
	dir, err := os.MkdirTemp(parent, "bare")
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	partitions := make([]barePartition, w.Partitions)
	for i := range len(partitions) * int(w.ReplicationFactor) {
		file, err := os.Create(filepath.Join(dir, strconv.Itoa(i)))
		if err != nil {
			return 0, err
		}
		defer file.Close()
		p := &partitions[i%len(partitions)]
		p.replicas = append(p.replicas, file)
	}
	self := []int{os.Getpid()}
	before, err := bench.UsageOf(self)
	if err != nil {
		return 0, err
	}
	interval := time.Second * time.Duration(w.BurstRecords) / time.Duration(w.Rate)
	data := make([]byte, batchHeaderBytes+w.BurstRecords*w.RecordBytes)
	// The CPU time is divided by the scheduled time, so that a slow disk does not lower the result.
	var scheduled time.Duration
	for start := time.Now(); scheduled.Seconds() < w.Seconds; scheduled += interval {
		if !pause.For(ctx, time.Until(start.Add(scheduled))) {
			return 0, context.Cause(ctx)
		}
		if err := writeBurst(partitions, w, data); err != nil {
			return 0, err
		}
	}
	after, err := bench.UsageOf(self)
	return (after.CPUSeconds - before.CPUSeconds) / scheduled.Seconds(), err
}

type barePartition struct {
	replicas []*os.File
	size     int64
}

// writeBurst spreads a burst over random partitions. It appends one batch to each of their
// replicas, and syncs these concurrently.
func writeBurst(partitions []barePartition, w bench.Workload, data []byte) error {
	records := map[*barePartition]int{}
	for range w.BurstRecords {
		records[&partitions[rand.N(len(partitions))]]++
	}
	var syncs errgroup.Group
	for p, n := range records {
		batch := data[:batchHeaderBytes+n*w.RecordBytes]
		for _, file := range p.replicas {
			if _, err := file.WriteAt(batch, p.size); err != nil {
				return errors.Join(err, syncs.Wait())
			}
			syncs.Go(func() error { return syncFile(file) })
		}
		p.size += int64(len(batch))
	}
	return syncs.Wait()
}
