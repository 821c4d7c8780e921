package findings

import (
	"cmp"
	"fmt"
	"slices"
	"sort"
	"strings"
	"time"

	"odradek/chaos/apps/traffic"
)

// A rank decides whether a step is part of a condensed story.
type rank int

const (
	essential rank = iota
	helpful        // shown if there is space
	detail         // shown only in the complete story
)

const (
	// briefStepsMax is the length of a condensed story.
	briefStepsMax = 12
	// briefFaultsMax is how many faults of the cluster a condensed story names.
	briefFaultsMax = 2
	// aftermath is how long after a record's last event a kill or a change of leader may explain it.
	aftermath = 15 * time.Second
)

type rankedStep struct {
	traffic.Step
	rank rank
}

// A story collects the steps of some records.
type story struct {
	x        *index
	steps    []rankedStep
	sends    []*send
	troubled []*send      // the attempts that failed, were retried or were lost
	places   []*placement // in the order in which they became known
	placeAt  map[placeKey]*placement
	// The partitions, machines and processes that the records have touched, and during which time.
	partitions []*partition
	machines   map[string]bool
	processes  map[*traffic.Process]*involvement
	from, to   time.Duration
}

// An involvement is what one process did with the records.
type involvement struct {
	last      time.Duration // the time of its last event
	fetchedAt time.Duration // the time of its last fetch
	// A process that has fetched a record is done with it once it has produced an output that is in
	// the log, and has committed the offset.
	fetched, produced, committed bool
	unconfirmed                  bool // its last attempt to produce was not accepted
}

func (i involvement) interrupted() bool {
	return i.unconfirmed || i.fetched && !(i.produced && i.committed)
}

// dropped reports whether the process committed past a record without having produced an output.
func (i involvement) dropped() bool { return i.fetched && i.committed && !i.produced }

type placeKey struct {
	content   *content
	partition *partition
	offset    int64
}

// A placement is an offset that a record has had, for a while or permanently.
type placement struct {
	placeKey
	since    time.Duration
	replicas map[string]time.Duration // the brokers that have the record, and since when
	readers  []string                 // the consumers that have fetched it
}

func (p placeKey) String() string { return p.partition.position(p.offset) }

// final returns the record in the final log, or nil if it is no longer at this offset.
func (p placeKey) final() *stored {
	if r := p.partition.at[p.offset]; r != nil && r.content == p.content {
		return r
	}
	return nil
}

// newStory returns the story of some attempts and of some stored records. Both may have repetitions.
// evidence holds further essential steps.
func (x *index) newStory(sends []*send, records []*stored, evidence ...traffic.Step) *story {
	s := &story{x: x, placeAt: map[placeKey]*placement{}, machines: map[string]bool{}, processes: map[*traffic.Process]*involvement{}, from: x.end}
	sends = slices.Clone(sends)
	for _, r := range records {
		if r.origin != nil {
			sends = append(sends, r.origin.attempts()...)
		}
	}
	seen := map[*send]bool{}
	for _, attempt := range sends {
		if !seen[attempt] {
			seen[attempt], s.sends = true, append(s.sends, attempt)
		}
	}
	slices.SortStableFunc(s.sends, func(a, b *send) int { return cmp.Compare(a.Sent, b.Sent) })
	for _, attempt := range s.sends {
		s.addSend(attempt)
	}
	for _, r := range records {
		s.place(placeKey{r.content, r.partition, r.offset}, r.producedAt())
	}
	if len(s.partitions)+len(evidence) == 0 {
		return s
	}
	for _, p := range s.partitions {
		s.addFetches(p)
	}
	for _, p := range s.places {
		s.addTruncations(p)
		s.addCommits(p)
	}
	s.addContext()
	for _, step := range evidence {
		if !s.promote(step, essential) {
			s.steps = append(s.steps, rankedStep{step, essential})
		}
	}
	slices.SortStableFunc(s.steps, func(a, b rankedStep) int { return cmp.Compare(a.At, b.At) })
	s.addOutcome()
	return s
}

// add adds an event of the records themselves.
func (s *story) add(r rank, at time.Duration, machine, format string, args ...any) {
	s.addStep(r, traffic.Step{At: at, Machine: machine, Text: fmt.Sprintf(format, args...)})
}

// addStep adds a step, and extends the story to its time and machine.
func (s *story) addStep(r rank, step traffic.Step) {
	s.steps = append(s.steps, rankedStep{step, r})
	s.machines[step.Machine], s.from, s.to = true, min(s.from, step.At), max(s.to, step.At)
}

// promote reports whether the story has a step already, and gives it at least the rank r.
func (s *story) promote(step traffic.Step, r rank) bool {
	i := slices.IndexFunc(s.steps, func(other rankedStep) bool { return other.Step == step })
	if i >= 0 {
		s.steps[i].rank = min(s.steps[i].rank, r)
	}
	return i >= 0
}

// involve returns the involvement of a client's process, after noting the time of an event.
func (s *story) involve(client string, at time.Duration) *involvement {
	p := s.x.processAt(client, at)
	if p == nil {
		return &involvement{} // only instances have processes
	}
	if s.processes[p] == nil {
		s.processes[p] = &involvement{}
	}
	s.processes[p].last = max(s.processes[p].last, at)
	return s.processes[p]
}

func (s *story) touch(p *partition) {
	if !slices.Contains(s.partitions, p) {
		s.partitions = append(s.partitions, p)
	}
}

func (s *story) place(key placeKey, at time.Duration) *placement {
	p := s.placeAt[key]
	if p == nil {
		p = &placement{placeKey: key, since: at, replicas: map[string]time.Duration{}}
		s.placeAt[key], s.places = p, append(s.places, p)
		s.touch(key.partition)
	}
	return p
}

func (s *story) addSend(a *send) {
	s.touch(a.partition)
	s.machines[a.Broker] = true
	work := s.involve(a.Client, a.Sent)
	work.produced, work.unconfirmed = work.produced || a.stored != nil && !a.stored.aborted, !a.accepted()
	if a.offset >= 0 {
		s.place(placeKey{a.content, a.partition, a.offset}, a.Sent).replicas[a.Broker] = a.Sent
	}
	smooth := a.accepted() && a.retry == nil && !a.lost()
	if !smooth {
		s.troubled = append(s.troubled, a)
	}
	request, response := essential, essential
	switch {
	case a.Client == traffic.InputClient && a.retry != nil:
		request, response = detail, detail
	case a.Client == traffic.InputClient:
		response = detail
	case a.first != a && a.retry != nil: // of a series of attempts, the first and the last matter
		request, response = detail, detail
	}
	verb, settings := "sends", formatAcks(a.Acks)
	if a.first != a {
		verb = "retries"
	}
	if a.Transactional {
		settings += ", in a transaction"
	} else if a.ProducerID >= 0 {
		settings += ", idempotent"
	}
	text := fmt.Sprintf("%s %s to %s on %s (%s)", verb, a.content, a.partition, a.Broker, settings)
	switch {
	case a.Answered == 0 && a.stored != nil:
		s.add(request, a.Sent, a.Client, "%s; it is appended as %s without a response", text, a.stored)
	case a.Answered == 0 && a.Acks != 0:
		s.add(request, a.Sent, a.Client, "%s; there is no response", text)
	case a.Answered == 0 && a.partition.ledByOther(a.Broker, a.Sent):
		s.add(request, a.Sent, a.Client, "%s; %s is no longer the leader", text, a.Broker)
	case a.Answered == 0:
		s.add(request, a.Sent, a.Client, "%s", text)
	case a.Error != 0 && a.stored != nil:
		s.add(request, a.Sent, a.Client, "%s", text)
		s.add(response, a.Answered, a.Broker, "has appended it as %s, but responds %s", a.stored, errorName(a.Error))
	case a.Error != 0:
		s.add(request, a.Sent, a.Client, "%s", text)
		s.add(response, a.Answered, a.Broker, "responds %s", errorName(a.Error))
	default:
		s.add(request, a.Sent, a.Client, "%s", text)
		s.add(response, a.Answered, a.Broker, "acknowledges %s to %s as %s", a.content, a.Client, a.partition.position(a.offset))
	}
}

// ledByOther reports whether the partition is known to have had another leader, or none, at a time.
func (p *partition) ledByOther(broker string, at time.Duration) bool {
	i := sort.Search(len(p.leaders), func(i int) bool { return p.leaders[i].At > at })
	return i > 0 && p.leaders[i-1].Broker != broker
}

// addFetches adds the replication and the consumption of the records in a partition. A fetch also
// reveals the offset of an attempt that got no response.
func (s *story) addFetches(p *partition) {
	contents := map[*content]bool{}
	for _, a := range s.sends {
		contents[a.content] = !a.content.deliberate
	}
	type reader struct {
		place   *placement
		client  string
		process *traffic.Process
	}
	fetched := map[reader]time.Duration{}
	for _, f := range p.fetches {
		for _, r := range f.Records {
			key := placeKey{s.x.content(p.topic, r), p, r.Offset}
			if s.placeAt[key] == nil && !contents[key.content] {
				continue
			}
			place := s.place(key, f.Answered)
			if _, known := place.replicas[f.Broker]; !known {
				place.replicas[f.Broker] = f.Answered
			}
			if f.Follower {
				place.replicas[f.Client] = f.Answered
				s.add(detail, f.Answered, f.Client, "replicates %s from %s", place, f.Broker)
				continue
			}
			// A client also fetches a record again when it has discarded a response.
			who, importance := reader{place, f.Client, s.x.processAt(f.Client, f.Sent)}, essential
			if before, again := fetched[who]; again && !s.x.rebalanced(f.Client, before, f.Answered) {
				importance = detail
			}
			fetched[who], place.readers = f.Answered, append(place.readers, f.Client)
			work := s.involve(f.Client, f.Sent)
			work.fetched, work.fetchedAt = true, f.Answered
			s.add(importance, f.Answered, f.Client, "fetches %s from %s", place, f.Broker)
		}
	}
}

func (s *story) addTruncations(p *placement) {
	importance := essential
	if p.final() != nil {
		importance = detail
	}
	for _, t := range p.partition.truncations {
		if since, has := p.replicas[t.Broker]; has && t.At >= since && t.Offset <= p.offset {
			delete(p.replicas, t.Broker)
			// One truncation can remove several copies of a record.
			text := fmt.Sprintf("truncates %s to offset %d, which removes %s", p.partition, t.Offset, p.content)
			if !s.promote(traffic.Step{At: t.At, Machine: t.Broker, Text: text}, importance) {
				s.add(importance, t.At, t.Broker, "%s", text)
			}
		}
	}
}

// addCommits adds each group's attempts to commit past a record, up to the first that succeeds.
func (s *story) addCommits(p *placement) {
	if p.final() == nil && len(p.readers) == 0 {
		return
	}
	attempts, done := map[string]int{}, map[string]bool{}
	for _, c := range p.partition.commits {
		if c.Offset <= p.offset || c.Sent < p.since || done[c.Group] {
			continue
		}
		attempts[c.Group]++
		importance, outcome := detail, ""
		switch {
		case succeeded(c):
			done[c.Group], importance = true, essential
		case c.Answered == 0:
			outcome = "; there is no response"
		case c.Error != 0:
			outcome = "; it fails with " + errorName(c.Error)
		default:
			outcome = "; the transaction is not committed"
		}
		if attempts[c.Group] == 1 {
			importance = min(importance, helpful)
		}
		if c.Transactional {
			outcome = " in a transaction" + outcome
		}
		s.involve(c.Client, c.Sent).committed = succeeded(c)
		s.add(importance, c.Sent, c.Client, "commits offset %d of %s for group %s%s", c.Offset, p.partition, c.Group, outcome)
	}
}

// addOutcome adds where the records are at the end of the run.
func (s *story) addOutcome() {
	if s.x.log.Final == nil {
		return
	}
	var kept, uncommitted, removed, absent []string
	present := map[*content]bool{}
	for _, p := range s.places {
		switch r := p.final(); {
		case r == nil:
		case r.aborted:
			present[p.content], uncommitted = true, append(uncommitted, p.String())
		default:
			present[p.content], kept = true, append(kept, p.String())
		}
	}
	for _, a := range slices.Backward(s.sends) {
		if present[a.content] || a.partition.final == nil {
			continue
		}
		if present[a.content] = true; a.removed() {
			removed = append(removed, fmt.Sprintf("%s of %s", a.content, a.partition.Topic))
		} else {
			absent = append(absent, fmt.Sprintf("%s of %s", a.content, a.partition.Topic))
		}
	}
	parts := slices.Concat(listAs("in the log", kept), listAs("never committed", uncommitted),
		listAs("removed by retention or compaction", removed), listAs("not in the log", absent))
	if len(parts) > 0 {
		s.add(essential, s.x.end, "end", "%s", strings.Join(parts, "; "))
	}
}

// listAs returns a label with the first few items, or nothing if there are none.
func listAs(label string, items []string) []string {
	const itemsMax = 5
	switch {
	case len(items) == 0:
		return nil
	case len(items) > itemsMax:
		return []string{fmt.Sprintf("%s: %s and %d more", label, strings.Join(items[:itemsMax], ", "), len(items)-itemsMax)}
	}
	return []string{label + ": " + strings.Join(items, ", ")}
}

// all returns the complete story.
func (s *story) all() (steps []traffic.Step) {
	for _, step := range s.steps {
		steps = append(steps, step.Step)
	}
	return steps
}

// briefStory returns the story of some records in at most briefStepsMax steps.
func (x *index) briefStory(sends []*send, records []*stored, evidence ...traffic.Step) (steps []traffic.Step) {
	all := x.newStory(sends, records, evidence...).steps
	space := briefStepsMax
	for _, step := range all {
		if step.rank == essential {
			space--
		}
	}
	for _, step := range all {
		if step.rank == helpful && space > 0 {
			space--
		} else if step.rank != essential {
			continue
		}
		steps = append(steps, step.Step)
	}
	if len(steps) <= briefStepsMax {
		return steps
	}
	head, tail := steps[:briefStepsMax/2], steps[len(steps)-briefStepsMax/2+1:]
	gap := traffic.Step{At: steps[len(head)].At, Text: fmt.Sprintf("… %d more steps", len(steps)-len(head)-len(tail))}
	return slices.Concat(head, []traffic.Step{gap}, tail)
}
