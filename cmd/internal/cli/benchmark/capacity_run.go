package benchmark

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"time"

	"github.com/dustin/go-humanize/english"
	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/bench"
	"odradek/bench/capacity"
	"odradek/broker/base/passing"
	"odradek/broker/base/pause"
)

// namePrefix starts the names of a study's topics and groups. The ID of its journal and the Unix time of the
// step follow.
const namePrefix = "bench-capacity-"

const (
	// stepLifetime is the longest that a step may take, and the retention of its records.
	stepLifetime = time.Hour
	// abandonedAge is the age from which any study erases the topics and groups of another. It allows for
	// clocks that differ.
	abandonedAge = 2 * stepLifetime
	// eraseMax allows for the group members of a killed run, whose sessions must first expire.
	eraseMax = time.Minute
)

var stepName = regexp.MustCompile(`^` + namePrefix + `([0-9a-f]+)-(\d{10})-[0-9a-f]{16}-\d+(-group-\d+)?$`)

// mayErase reports whether a topic or group belongs to the study with an ID, or was abandoned by another.
func mayErase(name, id string, now time.Time) bool {
	match := stepName.FindStringSubmatch(name)
	if match == nil {
		return false
	}
	created, _ := strconv.ParseInt(match[2], 10, 64) // It has ten digits.
	return match[1] == id || now.Sub(time.Unix(created, 0)) > abandonedAge
}

// capacityRun connects a study to its clusters, its journal and the terminal.
type capacityRun struct {
	study    *capacity.Study
	targets  []target
	journal  *journal
	out      io.Writer
	progress *benchProgress
}

// measureCapacity completes a report, and leaves nothing on the clusters.
func measureCapacity(command *cobra.Command, report *capacity.Report, targets []target, j *journal) error {
	ctx, out := command.Context(), command.ErrOrStderr()
	r := &capacityRun{targets: targets, journal: j, out: out, progress: newBenchProgress(out)}
	r.study = &capacity.Study{
		Report: report, Run: report.Began.Format(time.RFC3339Nano), Stepped: r.stepped,
		Measure: func(c capacity.Cluster, w bench.Workload) (*bench.Result, error) { return r.measure(ctx, c, w) },
	}
	refusal := j.resume(report)
	if refusal == nil {
		r.announce()
	}
	// A killed run may have left a topic, which must also go if the user then starts again.
	if err := errors.Join(refusal, r.erase(ctx, targets...)); err != nil {
		return err
	}
	if err := j.save(report); err != nil {
		return err
	}
	err := r.study.Complete()
	if ctx.Err() != nil {
		err = errors.New("interrupted")
	}
	if err = errors.Join(err, r.erase(context.WithoutCancel(ctx), targets...)); err == nil {
		return nil
	}
	return fmt.Errorf("%w; the same command resumes, and deleting %s starts again", err, j.name)
}

func (r *capacityRun) announce() {
	p := r.study.Plan
	if len(r.study.Trials) > 0 {
		fmt.Fprintf(r.out, "Resuming from %s.\n", r.journal.name)
	}
	fmt.Fprintf(r.out, "Measuring %s with %s in %s takes about %s, or longer if the latency is erratic. Each step writes at most %g GiB to a new topic, and erases it.\n",
		english.Plural(len(p.Clusters), "cluster", ""), english.Plural(p.Settings(), "setting", ""), english.Plural(p.Rounds, "round", ""), r.left(), p.MaxGiB)
}

func (r *capacityRun) left() string {
	return fmt.Sprintf("%.0f min", max(r.study.Left().Minutes(), 1))
}

func (r *capacityRun) measure(ctx context.Context, c capacity.Cluster, w bench.Workload) (*bench.Result, error) {
	ctx, cancel := context.WithTimeout(ctx, stepLifetime)
	defer cancel()
	t := r.targets[slices.IndexFunc(r.targets, func(t target) bool { return t.name == c.Name })]
	o := clientOptions(t.Cluster)
	o.Prefix, o.Progress = fmt.Sprintf("%s%s-%d-", namePrefix, r.journal.ID, time.Now().Unix()), r.progress.update
	// If this process is killed and never runs again, the records still expire.
	configs := map[string]string{"retention.ms": fmt.Sprint(stepLifetime.Milliseconds())}
	maps.Copy(configs, w.TopicConfigs)
	w.TopicConfigs = configs
	result, err := w.Run(ctx, o)
	r.progress.clear()
	if err == nil && result.Leftover != "" {
		err = r.erase(ctx, t)
	}
	if err == nil && result.RateMissed {
		pause.For(ctx, r.study.Plan.StepDuration()) // A quota, or unwritten pages, would charge the overload to the next step.
	}
	return result, t.Explain(err)
}

func (r *capacityRun) stepped(doing string, step capacity.Step) error {
	if step.Confirmation {
		doing += ", confirmation"
	}
	fmt.Fprintf(r.out, "[%s left] %s: %v, %s\n", r.left(), doing, step, map[bool]string{true: "passed", false: "failed"}[r.study.Plan.Sustains(step)])
	return r.journal.save(r.study.Report)
}

// erase erases what this study has left on some clusters, and what others have abandoned there.
func (r *capacityRun) erase(ctx context.Context, targets ...target) (all error) {
	owned := func(name string) bool { return mayErase(name, r.journal.ID, time.Now()) }
	permanent := func(err error) bool { return !errors.Is(err, kerr.NonEmptyGroup) && !passing.Is(err) }
	for _, t := range targets {
		ctx, cancel := context.WithTimeout(ctx, eraseMax)
		if err := passing.RetryUnless(ctx, permanent, eraseMax, time.Second, func() error { return clientOptions(t.Cluster).Erase(ctx, owned) }); err != nil {
			all = errors.Join(all, fmt.Errorf("%s may still have topics or groups named %s…: %w", t.name, namePrefix, err))
		}
		cancel()
	}
	return all
}
