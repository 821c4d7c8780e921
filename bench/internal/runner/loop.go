//go:build linux

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"odradek/bench/internal/results"
)

// session is one invocation of a suite.
type session struct {
	*options
	id    string // its key in the report's runs
	saved string // the file from which an interrupted session resumes

	// mu guards the fields below. Turns overlap only with JOBS, whose rows keep no clusters.
	mu       sync.Mutex
	report   *results.Report
	clusters map[string]*cluster // those that outlast a turn, by side
	failures []error
}

// runSuite measures the turns that have no result yet, and writes the report of all results.
func (o *options) runSuite(ctx context.Context) (err error) {
	s := &session{options: o, id: time.Now().UTC().Format("2006-01-02T15:04:05.000Z"), clusters: map[string]*cluster{}}
	s.saved = filepath.Join(o.resultsDir, o.name+".json")
	if o.values["KEEP"] == "" {
		s.saved = filepath.Join(o.resultsDir, "unfinished.json")
	}
	if err := errors.Join(os.MkdirAll(o.workDir, 0o755), os.MkdirAll(filepath.Dir(o.reportFile("")), 0o755)); err != nil {
		return err
	}
	lock, err := os.Open(o.workDir)
	if err != nil {
		return err
	}
	defer lock.Close()
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		return fmt.Errorf("another make %s uses %s; choose another KEEP and PORT: %w", o.name, o.resultsDir, err)
	}
	defer func() { err = errors.Join(err, os.RemoveAll(o.workDir)) }()
	turns, err := s.plan()
	if err != nil {
		return err
	}
	s.measure(ctx, turns)
	if ctx.Err() != nil {
		return errors.New("interrupted; the same command continues with the remaining rounds")
	}
	if err := errors.Join(append(s.failures, s.writeReport())...); err != nil || o.values["KEEP"] != "" {
		return err
	}
	return os.RemoveAll(s.saved)
}

// plan loads the saved results, and returns the turns that are left.
func (s *session) plan() (turns []results.Turn, err error) {
	if s.report, err = results.Load(s.saved); err != nil {
		return nil, err
	}
	now := results.Run{
		Date: s.id[:len(time.DateOnly)], Machine: describeMachine(), Commit: describeCommit(), Versions: map[string]string{},
		Command: "make " + s.name + s.assignments(func(v string) bool {
			return s.given[v] && !slices.Contains(localPaths, v)
		}),
		Settings: strings.TrimSpace(s.assignments(func(v string) bool { return !slices.Contains(selectors, v) })),
	}
	for _, row := range s.rows {
		for _, name := range row.sides {
			if now.Versions[name] == "" {
				if now.Versions[name], err = s.sideNamed(name).version(s.options); err != nil {
					return nil, err
				}
			}
		}
		rounds := int(cmp.Or(s.number("RUNS"), s.number("ROUNDS")))
		if row.once {
			rounds = 1
		}
		left := s.report.Plan(row.name, row.sides, s.words("AGAIN"), rounds, now)
		if kept := rounds*len(row.sides) - len(left); kept > 0 {
			fmt.Printf("%s: keeping %d saved results; AGAIN=%q measures them again\n", row.name, kept, strings.Join(row.sides, " "))
		}
		turns = append(turns, left...)
	}
	s.report.Title, s.report.Method, s.report.Growth, s.report.Runs[s.id] = s.suite.title, s.suite.method, s.suite.growth, now
	return turns, nil
}

// measure continues after a turn has failed, and saves each result immediately.
func (s *session) measure(ctx context.Context, turns []results.Turn) {
	defer s.keepClusters("")
	var jobs errgroup.Group
	jobs.SetLimit(int(cmp.Or(s.number("JOBS"), 1)))
	started := time.Now()
	for i, turn := range turns {
		row := s.rows[slices.IndexFunc(s.rows, func(r row) bool { return r.name == turn.Row })]
		jobs.Go(func() error {
			var result results.Result
			for try := 1; try <= int(s.number("TRIES")) && ctx.Err() == nil; try++ {
				fmt.Printf("[%d/%d, %v] %s, round %d, %s\n", i+1, len(turns), time.Since(started).Round(time.Second), turn.Row, turn.Round, turn.Side)
				if result = s.measureTurn(ctx, row, turn); result.Disturbed == "" || row.oneTry {
					break
				}
				fmt.Printf("  try %d was disturbed: %s\n", try, result.Disturbed)
			}
			if ctx.Err() == nil {
				s.save(row, result)
			}
			return nil
		})
	}
	_ = jobs.Wait() // Failures are in s.failures.
}

func (s *session) save(row row, result results.Result) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if result.Error != "" {
		fmt.Println("  failed:", result.Error)
		s.failures = append(s.failures, fmt.Errorf("%s on %s: %s", row.name, result.Side, result.Error))
	}
	s.report.Add(row.name, row.method, result)
	s.failures = append(s.failures, s.report.Save(s.saved))
}

// measureTurn runs one try of a turn.
func (s *session) measureTurn(ctx context.Context, row row, turn results.Turn) results.Result {
	if limit := s.duration("TIMEOUT"); limit > 0 {
		var stop func()
		ctx, stop = context.WithTimeoutCause(ctx, limit, fmt.Errorf("timed out after %v (TIMEOUT)", limit))
		defer stop()
	}
	r := &run{options: s.options, row: row, side: s.sideNamed(turn.Side)}
	r.result = &results.Result{Side: turn.Side, Round: turn.Round, Run: s.id, Cold: row.cold || turn.Side == bare}
	r.ctx, r.cancel = context.WithCancelCause(ctx)
	defer r.cancel(nil)
	key, owner := row.clusterKey(), row.clusterOwner(turn.Side)
	s.keepClusters(key)
	finished := false
	var body sync.WaitGroup // run.must exits the goroutine
	body.Go(func() {
		host := r.as(owner)
		defer func() {
			if !finished || row.once {
				s.discardCluster(owner)
			}
		}()
		if row.cluster.nodes > 0 && owner != bare {
			if host.cluster = s.clusters[owner]; host.cluster == nil {
				host.newCluster(row.cluster)
				s.clusters[owner], host.key = host.cluster, key
				host.startNodes()
				if row.prepare != nil {
					row.prepare(host)
				}
			}
			r.cluster = host.cluster
		} else {
			defer r.discardCluster()
		}
		if r.result.Cold {
			r.startWatch()
		}
		row.measure(r)
		r.requireNodes()
		if r.watch != nil {
			r.result.Disturbed = cmp.Or(r.result.Disturbed, r.watch.disturbance(row.fromDisk))
		}
		finished = true
	})
	body.Wait()
	if !finished {
		r.result.Error = context.Cause(r.ctx).Error()
	}
	return *r.result
}

// clusterKey is equal for rows that can share clusters.
func (r row) clusterKey() string {
	if r.prepare != nil {
		return r.name
	}
	return fmt.Sprint(r.cluster)
}

// clusterOwner returns the side whose cluster a side uses. A bare process needs none, except to
// read the files that prepare has written.
func (r row) clusterOwner(side string) string {
	if side == bare && r.prepare != nil {
		return odradek
	}
	return cmp.Or(r.cluster.owner, side)
}

// keepClusters discards all clusters that have another key.
func (s *session) keepClusters(key string) {
	for _, side := range slices.Collect(maps.Keys(s.clusters)) {
		if s.clusters[side].key != key {
			s.discardCluster(side)
		}
	}
}

func (s *session) discardCluster(side string) {
	if c := s.clusters[side]; c != nil {
		delete(s.clusters, side)
		s.failures = append(s.failures, c.discard())
	}
}
