package capacity

import (
	"fmt"
	"slices"
	"strings"

	"github.com/dustin/go-humanize"
	"github.com/dustin/go-humanize/english"

	"odradek/bench"
)

// Count formats a rate or a number of records.
func Count(n int) string { return humanize.Comma(int64(n)) }

// String describes what the step has measured.
func (s Step) String() string {
	return fmt.Sprintf("%s with a p99 of %.1f ms", s.throughput(), s.Latency.P99)
}

func (s Step) throughput() string {
	rate, decimals := Count(s.Rate), 1
	if s.RateMissed {
		rate = fmt.Sprintf("only %s of %s", Count(int(s.Achieved)), rate)
	}
	if s.MiBPerSecond < 1 {
		decimals = 3
	}
	return fmt.Sprintf("%s records/s (%.*f MiB/s)", rate, decimals, s.MiBPerSecond)
}

// Interval says what the latency of the report's steps covers.
func (r *Report) Interval() string {
	if r.Workload(r.Trials[0]).ReadsConcurrently() {
		return "from producer to consumer"
	}
	return "until the acknowledgement"
}

func (r *Report) answer() string {
	var rates []string
	for _, o := range r.Outcomes {
		rate := o.Sustained.throughput()
		if acks := r.Workload(o.Median).Acks; acks != "all" {
			rate += " with acks=" + acks
		}
		switch {
		case o.Sustained.Rate == 0:
			rate = "none of the rates that were tried"
		case outsideLimits[o.Limit] != "" || o.Limit == BySharedMachine:
			rate = "at least " + rate
		}
		rates = append(rates, o.Cluster+" sustains "+rate)
	}
	clauses := []string{fmt.Sprintf("With a p99 latency of at most %g ms %s, %s", r.Plan.P99Ms, r.Interval(), english.OxfordWordSeries(rates, "and"))}
	for _, ratio := range r.Ratios {
		clauses = append(clauses, ratio.describe(r.Outcomes[0].Cluster))
	}
	return strings.Join(clauses, "; ") + "."
}

func (r Ratio) describe(first string) string {
	switch {
	case r.Withheld != "":
		return fmt.Sprintf("there is no ratio of %s to %s, because %s", first, r.To, r.Withheld)
	case r.Low > 1 && r.Factor > Precision:
		return fmt.Sprintf("%s sustains %.1f times as much as %s", first, r.Factor, r.To)
	case r.High < 1 && r.Factor < 1/Precision:
		return fmt.Sprintf("%s sustains %.1f times as much as %s", r.To, 1/r.Factor, first)
	}
	return fmt.Sprintf("the difference between %s and %s is within the uncertainty of the measurement", first, r.To)
}

// explanation says what has ended a trial, and whether that was the load generator.
func (r *Report) explanation(t *Trial) string {
	limit := r.Limit(t)
	if limit == BySize {
		return fmt.Sprintf("No rate failed, so the load generator was not the limit: a higher one would write more than %g GiB in a step. Raise --max-gib to find the cluster's limit.", r.Plan.MaxGiB)
	}
	text := fmt.Sprintf("The search ended below a failed step of %v. ", t.Failed)
	switch limit {
	case ByOutage:
		return text + "A broker closed connections during that step, as in a crash or a restart. Check the brokers' logs, and measure again."
	case ByUnknown:
		return text + "It is unknown whether the load generator was the limit, because this system does not report its CPU time."
	}
	return text + map[Limit]string{
		ByCluster:       "The load generator was not the limit",
		BySharedMachine: "The load generator was not the main load, but the brokers or other programs saturated the machine that they share with it, so the cluster may sustain more on its own",
		ByGenerator:     "The load generator was the limit, so use a larger machine, or a workload with more producers and consumers",
		ByOtherPrograms: "Other programs kept the load generator's machine busy, and may have been the limit",
	}[limit] + fmt.Sprintf(": the generator used %.1f of %s, and its machine was %.0f %% busy.", t.Failed.GeneratorCores, english.Plural(r.Machine.Cores, "core", ""), 100*t.Failed.Busy)
}

func properties(w bench.Workload) (lines []string) {
	for _, key := range bench.ProducerKeys {
		lines = append(lines, key+"="+w.Setting(key))
	}
	if w.Acks != "all" {
		lines = append(lines, "enable.idempotence=false")
	}
	return append(lines, fmt.Sprintf("# measured with %s and values of %d bytes on average", english.Plural(int(w.Partitions), "partition", ""), w.MeanBytes()))
}

// warnings lists what a reader must know before relying on a trial's setting.
func (r *Report) warnings(t *Trial) (warnings []string) {
	w := r.Workload(t)
	if loss := map[string]string{"1": "an acknowledged record is lost if its leader fails before a follower has it", "0": "the producer never learns that a record was lost"}[w.Acks]; loss != "" {
		warning, safe := fmt.Sprintf("acks=%s weakens durability: %s.", w.Acks, loss), Step{}
		for _, other := range r.Of(t.Cluster, Tuning) {
			if r.Workload(other).Acks == "all" && other.Best.MiBPerSecond > safe.MiBPerSecond {
				safe = other.Best
			}
		}
		if safe.Rate > 0 {
			warning += fmt.Sprintf(" The best unconfirmed result with acks=all was %v.", safe)
		}
		warnings = append(warnings, warning)
	}
	if slices.ContainsFunc(r.Of(t.Cluster, Final), func(round *Trial) bool { return !round.Warmup.Settled }) {
		warnings = append(warnings, "The latency did not settle during the warm-up, so another run may find another rate.")
	}
	if own, first := r.cluster(t.Cluster), r.Plan.Clusters[0]; own.Security != first.Security {
		warnings = append(warnings, fmt.Sprintf("Its clients used %s, and those of %s used %s.", own.Security, first.Name, first.Security))
	}
	if w.Sample != nil && w.Compression != "none" && w.Sample.Bytes < int64(w.BatchBytes)*int64(w.Partitions) {
		warnings = append(warnings, "The sample is smaller than one batch for each partition. Batches may repeat records, and then compress better than real ones.")
	}
	if asked := r.cluster(t.Cluster).Workload; t.Setting["batch.size"] != "" && asked.Set("batch.size", t.Setting["batch.size"]) == nil && asked.BatchBytes < w.BatchBytes {
		warnings = append(warnings, fmt.Sprintf("batch.size was raised to %d, so that the largest record fits.", w.BatchBytes))
	}
	return warnings
}

func (r *Report) method() []string {
	p := r.Plan
	method := []string{
		fmt.Sprintf("Each step writes at a fixed rate to a new topic, and is measured for %g s after a lead-in of %.3g s. It passes if it keeps 98 %% of its rate, and the p99 latency %s is at most %g ms. "+
			"Latency counts from the time at which a record was due, however late it was sent. MiB/s counts values before compression.", p.Seconds, leadInShare*p.Seconds, r.Interval(), p.P99Ms),
		fmt.Sprintf("A search doubles the rate until a step fails, and then bisects to within %.0f %%. A round's rate counts only after a confirmation of %g s, and is lowered until one passes.",
			100*(Precision-1), ConfirmationFactor*p.Seconds),
		fmt.Sprintf("A coarse survey comes first. Each cluster then warms up at half of that rate, until the median latency of two steps is within %.0f %% of the two before, or for at most %d steps. "+
			"If it then sustains twice the survey's rate, it warms up again under a higher load.", 100*driftMax, warmupWindowsMax),
	}
	if p.Settings() > 1 {
		method = append(method, fmt.Sprintf("The settings were varied one key after another, each with the best values of the keys before it, so not every combination was tried. "+
			"A value replaced an earlier one only if it sustained over %.0f %% more bytes per second. The rounds use each cluster's best setting.", 100*(Precision-1)))
	}
	rounds := "There was one round."
	if p.Rounds > 1 {
		rounds = fmt.Sprintf("Each figure is that of the median of %d rounds.", p.Rounds)
	}
	if len(p.Clusters) > 1 {
		rounds += fmt.Sprintf(" The clusters took turns. A ratio needs several rounds within a factor of %d, settled warm-ups, the same workload, acks and number of replicas, and searches that the clusters themselves ended. "+
			"Their hardware, security and configuration may still differ.", spreadMax)
	}
	if slices.ContainsFunc(r.Trials, func(t *Trial) bool { return t.Run != r.Trials[0].Run }) {
		rounds += " The measurement was interrupted, and resumed after new warm-ups."
	}
	if r.Sample != nil {
		method = append(method, "The producers repeat the sample's keys, values and headers unchanged. Consumers take the time from a record's timestamp, so their latencies are accurate to half a millisecond.")
	}
	return append(method, rounds)
}
