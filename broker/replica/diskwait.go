package replica

import (
	"bytes"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// A truncation and a new log start offset need several fsyncs, and an election or a retention check
// causes them in many partitions at the same time. A fetcher therefore applies such responses in
// background jobs. A partition whose job is slow leaves the fetch session until it has finished, and
// the fetcher does not acquire that partition's lock meanwhile.

const (
	// diskWaitMax is how long a fetcher waits for the jobs of one response before it continues without
	// their partitions.
	diskWaitMax = 5 * time.Millisecond
	// diskPollInterval is how often it then checks them. Interrupting the fetch in flight instead would
	// cost a new connection and a full request for each job.
	diskPollInterval = 20 * time.Millisecond
)

// replicate applies one partition's part of a response.
func (f *fetcher) replicate(fe *sessionPartition, part *kmsg.FetchResponseTopicPartition) {
	// A tiered follower may keep a lower start offset for long, so only a change counts.
	movesStart := part.LogStartOffset > fe.at.logStartOffset && part.LogStartOffset != fe.leaderStart
	if part.ErrorCode != 0 || part.DivergingEpoch.EndOffset < 0 && !movesStart {
		f.reschedule(fe, fe.partition.replicate(f.source, fe.at, part))
		return
	}
	fe.leaderStart = part.LogStartOffset
	detached := detachResponse(part)
	f.startJob(fe, func(p *Partition, at position) (err error) {
		d := detached.DivergingEpoch
		if d.EndOffset < 0 {
			return p.replicate(f.source, at, detached)
		}
		p.withPreparedTruncation(f.source, at, d.Epoch, d.EndOffset, func() { err = p.replicate(f.source, at, detached) })
		return err
	})
}

// detachResponse returns a copy that stays valid when the connection reuses its buffer.
func detachResponse(part *kmsg.FetchResponseTopicPartition) *kmsg.FetchResponseTopicPartition {
	detached := *part
	detached.RecordBatches, detached.UnknownTags = bytes.Clone(part.RecordBatches), kmsg.Tags{}
	part.UnknownTags.Each(func(key uint32, value []byte) { detached.UnknownTags.Set(key, bytes.Clone(value)) })
	return &detached
}

// startJob runs apply in the background, with the position that the response belongs to.
func (f *fetcher) startJob(fe *sessionPartition, apply func(*Partition, position) error) {
	p, at, job := fe.partition, fe.at, &followerJob{done: make(chan struct{})}
	fe.job, f.newJobs = job, append(f.newJobs, job)
	f.session.queue(fe)
	p.followerJobs.Add(1)
	f.jobs.add(func() {
		job.err = apply(p, at)
		p.followerJobs.Add(-1)
		close(job.done)
	})
}

// followerJob is a response that is applied in the background.
type followerJob struct {
	done chan struct{}
	err  error // valid once Partition.followerJobs is 0
}

// awaitNewJobs waits for the jobs of the last response, for at most diskWaitMax.
func (f *fetcher) awaitNewJobs() {
	started := f.newJobs
	if len(started) == 0 {
		return
	}
	f.newJobs = nil
	timer := time.NewTimer(diskWaitMax)
	defer timer.Stop()
	for _, job := range started {
		select {
		case <-job.done:
		case <-timer.C:
			return
		}
	}
}

// collectJobs delays the due partitions that still have a job, which may be that of their previous
// fetcher. It handles the results of the jobs that have finished.
func (f *fetcher) collectJobs(now time.Time) {
	s := &f.session
	s.due = slices.DeleteFunc(s.due, func(fe *sessionPartition) bool {
		switch {
		case s.partitions[fe.partition.key()] != fe:
			return true
		case fe.partition.followerJobs.Load() > 0:
			s.hold(fe, now.Add(diskPollInterval))
		case fe.job != nil:
			f.reschedule(fe, fe.job.err)
			fe.job = nil
		}
		fe.queued = fe.retryAt.IsZero()
		return !fe.queued
	})
}
