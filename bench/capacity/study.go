package capacity

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"odradek/bench"
)

// A Stage is the purpose of a trial.
type Stage string

// The stages, in their order.
const (
	// Survey finds a cluster's rate roughly, so that it can be warmed up under a fitting load.
	Survey Stage = "survey"
	// Tuning measures one setting.
	Tuning Stage = "tuning"
	// Final measures and confirms the best setting, once in each round.
	Final Stage = "round"
)

// A Trial is one search on one cluster.
type Trial struct {
	Cluster string  `json:"cluster"`
	Stage   Stage   `json:"stage"`
	Setting Setting `json:"setting,omitempty"`
	Round   int     `json:"round,omitempty"`
	// Run identifies the invocation that measured the last step, and Warmup is what preceded it there.
	Run      string  `json:"run"`
	Warmup   *Warmup `json:"warmup,omitempty"`
	Steps    []Step  `json:"steps"`
	Finished bool    `json:"finished"`
	// Best is the highest sustained step, and Failed the lowest failed one, once the trial has finished.
	Best   Step `json:"best,omitzero"`
	Failed Step `json:"failed,omitzero"`
}

// A Study measures a plan. It continues after the trials that its report already has.
type Study struct {
	*Report
	// Run identifies this invocation.
	Run string
	// Measure runs a workload on a cluster.
	Measure func(Cluster, bench.Workload) (*bench.Result, error)
	// Stepped is called after each step, when the report should be saved. doing names the step's purpose.
	Stepped func(doing string, step Step) error

	warmups map[string]*Warmup // of this invocation, by cluster
}

// Left estimates the time that the study still needs.
func (s *Study) Left() time.Duration {
	clusters, perCluster := len(s.Plan.Clusters), 1+s.Plan.Rounds
	if s.Plan.Settings() > 1 {
		perCluster += s.Plan.Settings()
	}
	searches, confirmations := clusters*perCluster, clusters*s.Plan.Rounds
	var spent time.Duration
	for _, t := range s.Trials {
		switch {
		case !t.Finished:
			spent = s.Plan.estimate(1, 0, 0) * time.Duration(min(len(t.Steps), usualSearchSteps-1)) / usualSearchSteps
		case t.Stage == Final:
			searches, confirmations = searches-1, confirmations-1
		default:
			searches--
		}
	}
	return s.Plan.estimate(searches, clusters-len(s.warmups), confirmations) - spent
}

// Complete measures what is left, and draws the report's conclusions. The plan must have passed its check.
func (s *Study) Complete() error {
	s.warmups = map[string]*Warmup{}
	var names []string
	best := map[string]*Trial{} // each cluster's latest trial with its best setting
	for _, c := range s.Plan.Clusters {
		tuned, err := s.tune(c)
		if err != nil {
			return fmt.Errorf("%s: %w", c.Name, err)
		}
		names, best[c.Name] = append(names, c.Name), tuned
	}
	isDone := func(turn Turn) bool {
		return slices.ContainsFunc(s.Trials, func(t *Trial) bool { return t.Finished && turn == Turn{t.Cluster, t.Round} })
	}
	turns := Turns(names, nil, s.Plan.Rounds, isDone)
	if len(names) > 1 {
		s.Trials = slices.DeleteFunc(s.Trials, func(t *Trial) bool { return slices.Contains(turns, Turn{t.Cluster, t.Round}) })
	}
	// Warm up all clusters first, so that the turns of a round are adjacent.
	for _, turn := range turns {
		if err := s.warmUp(s.cluster(turn.Side), best[turn.Side]); err != nil {
			return fmt.Errorf("%s: %w", turn.Side, err)
		}
	}
	for _, turn := range turns {
		earlier := best[turn.Side]
		if _, err := s.search(Trial{Cluster: turn.Side, Stage: Final, Setting: earlier.Setting, Round: turn.Round}, earlier); err != nil {
			return fmt.Errorf("%s: %w", turn.Side, err)
		}
	}
	s.conclude()
	return nil
}

// tune returns the trial of a cluster's best setting. It varies one key after another, each with the best
// values of those before, so that the number of trials is the sum of the values and not their product.
func (s *Study) tune(c Cluster) (*Trial, error) {
	best, err := s.search(Trial{Cluster: c.Name, Stage: Survey, Setting: s.Plan.firstSetting()}, nil)
	if err != nil || s.Plan.Settings() == 1 {
		return best, err
	}
	if best, err = s.search(Trial{Cluster: c.Name, Stage: Tuning, Setting: best.Setting}, best); err != nil {
		return nil, err
	}
	for _, v := range s.Plan.Vary {
		for _, value := range v.Values[1:] {
			t, err := s.search(Trial{Cluster: c.Name, Stage: Tuning, Setting: best.Setting.with(v.Key, value)}, best)
			if err != nil {
				return nil, err
			}
			// A smaller gain may be noise, for which no one should give up acks=all.
			if s.throughput(t) > Precision*s.throughput(best) {
				best = t
			}
		}
	}
	return best, nil
}

// throughput returns the bytes per second that a trial has sustained. An empty value counts as one byte.
func (s *Study) throughput(t *Trial) float64 {
	return float64(t.Best.Rate) * float64(max(s.Workload(t).MeanBytes(), 1))
}

// halfOf returns the rate at which a workload has half the throughput of an earlier trial, or the first rate
// of its search if that trial has sustained none.
func (s *Study) halfOf(earlier *Trial, w bench.Workload) int {
	search := s.Plan.search(w)
	if earlier == nil || earlier.Best.Rate == 0 {
		return search.First
	}
	return min(max(int(s.throughput(earlier)/2)/max(w.MeanBytes(), 1), search.Min, 1), search.Max)
}

// search finishes the trial that wanted describes, which the report may already have. It starts near the
// result of an earlier trial.
func (s *Study) search(wanted Trial, earlier *Trial) (*Trial, error) {
	i := slices.IndexFunc(s.Trials, func(t *Trial) bool {
		return t.Cluster == wanted.Cluster && t.Stage == wanted.Stage && t.Round == wanted.Round && maps.Equal(t.Setting, wanted.Setting)
	})
	t, c := &wanted, s.cluster(wanted.Cluster)
	if i >= 0 {
		t = s.Trials[i]
	}
	if !t.Finished && t.Stage == Tuning {
		if err := s.warmUp(c, earlier); err != nil {
			return nil, err
		}
	}
	w := s.Workload(t)
	search := s.Plan.search(w)
	search.First, search.Coarse, search.Confirm = s.halfOf(earlier, w), t.Stage == Survey, t.Stage == Final
	for probe, more := search.Next(t.Steps); more; {
		step, err := s.step(c, w, probe)
		if err != nil {
			return nil, err
		}
		if len(t.Steps) == 0 {
			s.Trials = append(s.Trials, t)
		}
		t.Steps, t.Run, t.Warmup = append(t.Steps, step), s.Run, s.warmups[c.Name]
		if probe, more = search.Next(t.Steps); !more {
			t.Finished, t.Best = true, search.Best(t.Steps)
			_, t.Failed = search.Bracket(t.Steps)
		}
		if err := s.Stepped(c.Name+", "+s.Purpose(t), step); err != nil {
			return nil, err
		}
	}
	return t, nil
}

func (s *Study) step(c Cluster, w bench.Workload, probe Probe) (Step, error) {
	result, err := s.Measure(c, probe.Apply(w))
	if err != nil {
		return Step{}, fmt.Errorf("at %d records/s: %w", probe.Rate, err)
	}
	return probe.Step(result), nil
}

// warmUp loads a cluster with half of what it has sustained, until its latency has settled. It starts again at
// a higher rate if the cluster now sustains twice as much as before. It does so once in each invocation,
// because the cluster may have restarted since the last.
func (s *Study) warmUp(c Cluster, earlier *Trial) error {
	if s.warmups[c.Name] != nil {
		return nil
	}
	w, warmup := s.Workload(earlier), &Warmup{}
	seconds := w.LeadInSeconds + w.Seconds
	load := func(rate int) (Step, error) {
		step, err := s.step(c, w, Probe{Rate: rate})
		if err != nil {
			return step, err
		}
		warmup.Seconds += seconds
		return step, s.Stepped(c.Name+", warm-up", step)
	}
	for rate, settledAt := s.halfOf(earlier, w), 0; rate > settledAt; {
		var windows []Window
		for Judge(windows).Continues(0, (warmupWindowsMax-0.5)*seconds) {
			step, err := load(rate)
			if err != nil {
				return err
			}
			windows = append(windows, Window{Seconds: seconds, Latency: step.Latency.P50 / 1000})
		}
		for warmup.Settled, settledAt = Judge(windows).Settled, rate; 4*rate <= s.Plan.search(w).Max; rate *= 2 {
			step, err := load(4 * rate)
			if err != nil {
				return err
			}
			if !s.Plan.Sustains(step) {
				break
			}
		}
	}
	s.warmups[c.Name] = warmup
	return nil
}
