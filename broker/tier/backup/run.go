package backup

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

// Options configure a requested backup.
type Options struct {
	// SkipUploads makes it a periodic backup: records are not uploaded first, and no object is
	// written if the newest one is up to date.
	SkipUploads bool `json:"skip_uploads"`
	// UploadTimeout limits the time for uploads. Zero selects DefaultUploadTimeout.
	UploadTimeout time.Duration `json:"upload_timeout_ns"`
	// TransactionWait limits the wait for open transactions to end.
	TransactionWait time.Duration `json:"transaction_wait_ns"`
	// ReadBack makes the leaders download and verify all tiered records, and repair the damage.
	ReadBack bool `json:"read_back,omitempty"`
	// Probe, if set, makes the backup fail unless the broker finds the object that WithProbe has
	// stored. Release 0.3.0 ignores it.
	Probe uint64 `json:"probe,omitempty"`
}

// DefaultUploadTimeout is the default of Options.UploadTimeout.
const DefaultUploadTimeout = 10 * time.Minute

// runRequest is the body of backuprpc.Run. A backup can take longer than a client waits for a
// response, so the client repeats the request until the backup has finished.
type runRequest struct {
	// ID is a random number that identifies the backup.
	ID uint64 `json:"id"`
	Options
}

// runResponse has a Report once the backup has finished.
type runResponse struct {
	Report *Report `json:"report"`
	// Pending is the number of partitions whose upload has not been confirmed.
	Pending int64 `json:"pending"`
}

// run is a requested backup. report and err are set before done is closed.
type run struct {
	id      uint64
	pending atomic.Int64
	done    chan struct{}
	report  *Report
	err     error
}

func (r *run) finished() bool {
	select {
	case <-r.done:
		return true
	default:
		return false
	}
}

const (
	// pollWait is how long a client's call may wait before the broker responds.
	pollWait = 2 * time.Second
	// runsMax limits the requested backups that are waiting, running, or kept for their result.
	runsMax = 8
)

func (s *Service) poll(ctx context.Context, req runRequest) (runResponse, error) {
	r, err := s.findOrStart(req)
	if err != nil {
		return runResponse{}, err
	}
	timer := time.NewTimer(pollWait)
	defer timer.Stop()
	select {
	case <-r.done:
		return runResponse{Report: r.report}, r.err
	case <-timer.C:
	case <-ctx.Done():
	}
	return runResponse{Pending: r.pending.Load()}, nil
}

func (s *Service) findOrStart(req runRequest) (*run, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if i := slices.IndexFunc(s.runs, func(r *run) bool { return r.id == req.ID }); i >= 0 {
		return s.runs[i], nil
	}
	switch {
	case s.cfg.Store == nil:
		return nil, errNoStore
	case s.ctx.Err() != nil:
		return nil, kerr.BrokerNotAvailable
	case len(s.runs) == runsMax:
		oldest := slices.IndexFunc(s.runs, (*run).finished)
		if oldest < 0 {
			return nil, errBusy
		}
		s.runs = slices.Delete(s.runs, oldest, oldest+1)
	}
	r := &run{id: req.ID, done: make(chan struct{})}
	s.runs = append(s.runs, r)
	s.background.Go(func() {
		defer close(r.done)
		if r.report, r.err = s.save(s.ctx, req.Options, &r.pending); r.err != nil && s.ctx.Err() != nil {
			r.err = kerr.BrokerNotAvailable
		}
	})
	return r, nil
}

var errBusy = fmt.Errorf("%d backups are already in progress", runsMax)
