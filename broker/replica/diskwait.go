package replica

import (
	"bytes"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// A truncation needs several fsyncs, and an election causes truncations in many partitions at the same
// time. A fetcher therefore applies such responses in background jobs. A partition whose job is slow
// leaves the fetch session until it has finished, and the fetcher does not acquire that partition's lock
// meanwhile. A partition that only stores a new log start offset stays in the session (followerstart.go).

const (
	// diskWaitMax is how long a fetcher waits for the jobs of one response before it continues without
	// their partitions.
	diskWaitMax = 5 * time.Millisecond
	// diskPollInterval is how often it then checks them. Interrupting the fetch in flight instead would
	// cost a new connection and a full request for each job.
	diskPollInterval = 20 * time.Millisecond
	// emptyRoundPause follows a response without records while a log start offset is being stored. Until
	// that offset is reported, a leader of release 0.8.0 responds to every fetch immediately.
	emptyRoundPause = time.Millisecond
)

// replicate applies one partition's part of a response.
func (f *fetcher) replicate(fe *sessionPartition, part *kmsg.FetchResponseTopicPartition) {
	if part.ErrorCode != 0 || part.DivergingEpoch.EndOffset < 0 {
		f.reschedule(fe, fe.partition.replicate(f.source, fe.at, part))
		f.storingStart = f.storingStart || part.LogStartOffset > fe.at.logStartOffset && fe.partition.isStoringStart()
		return
	}
	detached := detachResponse(part)
	f.startJob(fe, func(p *Partition, at position) (err error) {
		d := detached.DivergingEpoch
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
