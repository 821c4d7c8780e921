package migrate

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"odradek/broker/base/pause"
	"odradek/chaos"
	"odradek/internal/mirror"
)

const (
	peerName = "the peer"
	// settleTime is the wait between a successful switch and reading both clusters for the report.
	// It exceeds the peer's default retention and the mirror's sync interval, so that any damage
	// that retention or the mirror does to the target is visible.
	settleTime = 2500 * time.Millisecond
)

// Config describes a migration and its environment.
type Config struct {
	Plan             chaos.Migration
	Seeds, PeerSeeds []string // all brokers of the plan's cluster, and of the peer
	Dial             Dial
	Seed             uint64
	// FaultsEnd is the time after which nothing is killed or changed, and no move starts.
	FaultsEnd time.Time
	// Reports receives one Report per line, as JSON. Log receives text.
	Reports, Log io.Writer
}

type operator struct {
	plan         chaos.Migration
	dial         Dial
	seed         uint64
	faultsEnd    time.Time
	reports, log io.Writer

	source, target *cluster                              // of the current move
	known          atomic.Pointer[map[string]topicState] // the source's topics; never empty
	records        atomic.Int64                          // the last record ID
	switching      atomic.Bool                           // the move has started its first switch
	// commands counts the mirror and switch commands that have been started. running counts those
	// that are still running.
	commands, running atomic.Int32

	// changing is held during a change at the source, and guards the following fields.
	changing sync.Mutex
	// messageBytes holds max.message.bytes by topic ID, from before a switch lowered it on Kafka.
	messageBytes map[[16]byte]string
	frozen       bool // no changes are made
	created      int  // number of topics created
	topicChanges int  // since the move started its first switch
	gaps         []gap
	earlier      map[position]int64 // see Partition.Earlier
}

// Run performs a migration. It fails if ctx is done before the migration is complete.
func Run(ctx context.Context, c Config) (err error) {
	o := &operator{plan: c.Plan, dial: c.Dial, seed: c.Seed, faultsEnd: c.FaultsEnd, reports: c.Reports, log: c.Log}
	if o.source, err = connect("the cluster", chaos.PeerOdradek, c.Seeds, c.Dial); err != nil {
		return err
	}
	defer o.source.client.Close()
	if o.target, err = connect(peerName, c.Plan.Peer.Kind, c.PeerSeeds, c.Dial); err != nil {
		return err
	}
	defer o.target.client.Close()
	if c.Plan.Inbound {
		o.source, o.target = o.target, o.source
	}
	if err := o.setUp(ctx); err != nil {
		return err
	}
	for i, move := range c.Plan.Moves {
		if i > 0 && time.Now().After(o.faultsEnd) {
			break
		}
		if err := o.move(ctx, i+1, move); err != nil {
			return fmt.Errorf("move %d, to %s: %w", i+1, o.target.name, err)
		}
		o.source, o.target = o.target, o.source
	}
	return o.report(Report{Outcome: Finished})
}

func (o *operator) logf(format string, args ...any) { fmt.Fprintf(o.log, format+"\n", args...) }

func (o *operator) report(r Report) error { return json.NewEncoder(o.reports).Encode(r) }

func (o *operator) freeze(frozen bool) {
	o.changing.Lock()
	defer o.changing.Unlock()
	o.frozen = frozen
}

func (o *operator) setUp(ctx context.Context) error {
	err := errors.Join(o.source.create(ctx, chaos.MigratedPrefix+"orders", 2), o.source.create(ctx, chaos.MigratedCompactedPrefix+"prices", 1))
	if o.plan.ShareGroup && err == nil {
		err = o.createShareGroup(ctx)
	}
	if o.plan.Schemas {
		err = errors.Join(err, o.source.create(ctx, chaos.SchemasTopic, 1))
	}
	if o.plan.OwnSchemas {
		err = errors.Join(err, o.target.create(ctx, chaos.SchemasTopic, 1))
		if err == nil && o.seed%2 == 1 { // otherwise it stays empty, and the mirror takes it over
			err = o.probe(ctx, o.target, map[string]*Topic{chaos.SchemasTopic: {Partitions: make([]Partition, 1)}})
		}
	}
	return err
}

// move mirrors and switches under load, and reports the result.
func (o *operator) move(ctx context.Context, number int, move chaos.Move) error {
	if err := o.refresh(ctx); err != nil {
		return err
	}
	o.gaps, o.earlier, o.frozen, o.topicChanges = nil, map[position]int64{}, false, 0
	o.switching.Store(false)
	random := func(stream uint64) *rand.Rand { return rand.New(rand.NewPCG(o.seed, uint64(number)<<8+stream)) }
	loadCtx, stopLoad := context.WithCancel(ctx)
	var load sync.WaitGroup
	var adminErr error
	defer load.Wait()
	defer stopLoad()
	load.Go(func() { o.write(loadCtx, random(1), false) })
	load.Go(func() { o.write(loadCtx, random(2), true) })
	load.Go(func() { adminErr = o.administer(ctx, loadCtx, random(3)) })

	o.logf("move %d: mirror from %s to %s", number, o.source.name, o.target.name)
	kill := o.startMirror(ctx)
	pause.For(ctx, move.Mirror.D())
	if move.Pause {
		o.pauseMirrors(ctx, true, pick(random(4), *o.known.Load()))
	}
	kill()
	pause.For(ctx, move.Outage.D())
	if move.KeepMirror {
		if kill := o.startMirror(ctx); o.plan.Peer.Kind != chaos.PeerOdradek {
			defer kill()
		}
	}
	if err := o.startSwitching(ctx); err != nil {
		return err
	}
	report := Report{Move: number, SameOffsets: o.target.kind == chaos.PeerOdradek}
	acceptedGaps, err := o.switchOver(ctx, move, report)
	if err != nil {
		return err
	}
	pause.For(ctx, settleTime) // while producers still try to write to the source
	stopLoad()
	load.Wait()
	if adminErr != nil {
		return adminErr
	}
	// A topic that was deleted at the source stays at the target until the operator deletes it.
	sources, targets := *o.known.Load(), map[string]topicState{}
	err = o.deleteTargets(ctx, func(name string, topic topicState) bool {
		targets[name] = topic
		return sources[name].partitions == 0
	})
	if err != nil {
		return err
	}
	for _, g := range o.gaps {
		if !acceptedGaps && sources[g.topic].id == g.source && targets[g.topic].id == g.target {
			report.Lost = append(report.Lost, fmt.Sprintf("%s-%d", g.topic, g.index))
		}
	}
	report.Outcome = Switched
	return o.observeSwitched(ctx, report)
}

// startSwitching ends the changes of max.message.bytes on Kafka, which a switch replaces, and notes
// the values that the target must get.
func (o *operator) startSwitching(ctx context.Context) error {
	o.changing.Lock()
	defer o.changing.Unlock()
	o.switching.Store(true)
	o.messageBytes = map[[16]byte]string{}
	topics := *o.known.Load()
	for _, name := range slices.Sorted(maps.Keys(topics)) {
		if o.source.kind == chaos.PeerOdradek {
			break
		}
		settings, err := o.source.settings(ctx, name)
		if err != nil {
			return err
		}
		o.messageBytes[topics[name].id] = settings[messageBytesKey]
	}
	return nil
}

// switchOver repeats the switch until it succeeds, and reports whether gaps had to be accepted.
func (o *operator) switchOver(ctx context.Context, move chaos.Move, report Report) (acceptedGaps bool, err error) {
	options := mirror.SwitchOptions{SkipCheck: move.SkipCheck, AcceptFewerReplicas: true, Wait: wait}
	// incomplete is set while an earlier attempt may have left the source fenced. undecided is set
	// while such an attempt may also have committed the switch.
	incomplete, undecided := false, false
	for pending := move.Interruptions; ; {
		var interruption *chaos.Interruption
		if len(pending) > 0 && time.Now().Before(o.faultsEnd) {
			interruption = &pending[0]
		}
		lastStep, err := o.runSwitch(ctx, options, interruption)
		o.logf("switch: ended with %v", err)
		if err == nil || ctx.Err() != nil {
			return options.AcceptGaps, err
		}
		interrupted := errors.Is(err, errKilled) || errors.Is(err, context.Canceled)
		if interrupted && interruption != nil {
			pending = pending[1:]
		}
		switch {
		case errors.Is(err, errKilled), errors.Is(err, mirror.ErrNotUndone), errors.Is(err, mirror.ErrCommitted):
			incomplete, undecided = true, undecided || lastStep
		case !errors.Is(err, errNotPlanned):
			incomplete, undecided = false, false
		}
		if incomplete && interrupted && interruption != nil && interruption.Undo {
			undoErr := o.undoSwitch(ctx, "")
			if undoErr == nil || errors.Is(undoErr, mirror.ErrNothingToUndo) && !undecided ||
				errors.Is(undoErr, mirror.ErrUnsettled) && !errors.Is(undoErr, mirror.ErrCommitted) {
				incomplete, undecided = false, false
			}
		}
		if !incomplete {
			report.Outcome, report.Error, report.Different = Reverted, err.Error(), errors.Is(err, mirror.ErrDifferent)
			if err := o.observeReverted(ctx, report); err != nil {
				return false, err
			}
			o.freeze(false)
			// Accept gaps only if the records are gone from the source. If only the target has
			// deleted them, followAdvice has them copied again.
			unrecoverable := strings.Contains(err.Error(), "--accept-gaps") && !strings.Contains(err.Error(), trimmedCopies)
			options.AcceptGaps = options.AcceptGaps || unrecoverable
			if err := o.followAdvice(ctx, err.Error()); err != nil {
				return false, err
			}
		}
		if !pause.For(ctx, retryPause) {
			return false, err
		}
	}
}

// undoSwitch runs `odradek mirror switch --undo`, and accepts the skipped input of these groups.
func (o *operator) undoSwitch(ctx context.Context, accepted string) error {
	_, err := mirror.UndoSwitch(ctx, o.source.options(o.dial), mirror.UndoOptions{Selection: selection(), Wait: wait, Execute: true, Accept: accepted})
	o.logf("switch --undo: ended with %v", err)
	return err
}

// trimmedCopies is the text that follows a partition's name in a switch's error if the target has
// deleted records that the source still has.
const trimmedCopies = ": the target has deleted its copies"

// followAdvice does what the error of a switch suggests. It deletes any topic of the target that
// blocks the switch.
func (o *operator) followAdvice(ctx context.Context, message string) error {
	if strings.Contains(message, "paused") {
		o.pauseMirrors(ctx, false, slices.Sorted(maps.Keys(*o.known.Load()))...)
	}
	if strings.Contains(message, "--accept-skipped-input") && !strings.Contains(message, context.Canceled.Error()) {
		_ = o.undoSwitch(ctx, ".*") // otherwise the next switch has the groups repeat their input
	}
	if strings.Contains(message, "start with odradek mirror") {
		kill := o.startMirror(ctx)
		pause.For(ctx, 2*syncEvery)
		kill()
	}
	return o.deleteTargets(ctx, func(name string, _ topicState) bool {
		if regexp.MustCompile(regexp.QuoteMeta(name) + `-\d+` + trimmedCopies).MatchString(message) {
			return true
		}
		return slices.ContainsFunc(strings.Split(strings.ReplaceAll(message, "\n", "; "), "; "), func(problem string) bool {
			return strings.Contains(problem, name) && (strings.Contains(problem, "delete ") || strings.Contains(problem, "only copy") || strings.Contains(problem, "has other records"))
		})
	})
}

// deleteTargets deletes the target's topics that are selected.
func (o *operator) deleteTargets(ctx context.Context, selected func(string, topicState) bool) error {
	topics, err := o.target.topics(ctx)
	for _, name := range slices.Sorted(maps.Keys(topics)) {
		if err == nil && selected(name, topics[name]) {
			o.logf("delete %s at %s", name, o.target.name)
			err = o.target.delete(ctx, name, topics[name])
		}
	}
	return err
}

// pauseMirrors runs `odradek mirror pause` or `odradek mirror resume`. An error is only logged,
// because the next switch would reveal the mirrors' actual state.
func (o *operator) pauseMirrors(ctx context.Context, paused bool, topics ...string) {
	if o.target.kind != chaos.PeerOdradek {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	o.logf("set mirror.paused=%t of %v: %v", paused, topics, mirror.Pause(ctx, o.target.client, paused, topics...))
}
