//go:build linux

package main

import (
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"

	"odradek/bench"
)

const batchHeaderBytes = 61

// bareCores returns the CPU use of only the writes and syncs that a durable workload requires,
// without a broker or a network. It uses one file per replica.
func (r *run) bareCores(w bench.Workload) float64 {
	dir, err := os.MkdirTemp(r.workDir, bare)
	r.must(err)
	defer os.RemoveAll(dir)
	partitions := make([]barePartition, w.Partitions)
	for i := range len(partitions) * int(w.ReplicationFactor) {
		file, err := os.Create(filepath.Join(dir, strconv.Itoa(i)))
		r.must(err)
		defer file.Close()
		p := &partitions[i%len(partitions)]
		p.replicas = append(p.replicas, file)
	}
	before := r.ownUsage()
	interval := time.Second * time.Duration(w.BurstRecords) / time.Duration(w.Rate)
	data := make([]byte, batchHeaderBytes+w.BurstRecords*w.RecordBytes)
	// The CPU time is divided by the scheduled time, so that a slow disk does not lower the result.
	var scheduled time.Duration
	for start := time.Now(); scheduled.Seconds() < w.Seconds; scheduled += interval {
		r.sleep(time.Until(start.Add(scheduled)))
		r.must(writeBurst(partitions, w, data))
	}
	return r.ownUsage().since(before, 0).CPU / scheduled.Seconds()
}

// syncFile makes the same system calls as a sync of odradek.
func syncFile(f *os.File) error {
	fd := int(f.Fd())
	err := unix.SyncFileRange(fd, 0, 0, unix.SYNC_FILE_RANGE_WRITE)
	runtime.Gosched()
	return errors.Join(err, unix.Fdatasync(fd))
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
