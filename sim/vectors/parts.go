package vectors

import (
	"archive/zip"
	"cmp"
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// archive holds the recordings of testdata/vectors with one file per script or sequence, so that a
// Part decodes only its own. TestArchiveIsCurrent generates it.
//
//go:embed recordings.zip
var archive string

// A Part is a share of all scripts and sequences that is small enough to be played in every
// simulation. It consists of recorded scripts, of recorded sequences, or of one of the boundary
// scripts (boundary.go).
type Part struct {
	// Settings are those of the broker that the part needs: node 1 of a fresh single-node cluster.
	Settings map[string]string

	recordings []*zip.File
	boundary   func(*player)
}

// commonSettings apply to every part. The internal topics are small, because each partition costs
// time.
var commonSettings = map[string]string{
	"min.insync.replicas": "1", "group.initial.rebalance.delay.ms": "0",
	"offsets.topic.num.partitions": "2", "offsets.topic.replication.factor": "1",
	"transaction.state.log.num.partitions": "2", "transaction.state.log.replication.factor": "1", "transaction.state.log.min.isr": "1",
	"share.coordinator.state.topic.num.partitions": "2", "share.coordinator.state.topic.replication.factor": "1",
	"share.coordinator.state.topic.min.isr": "1",
}

// NewPart divides everything into count parts, and returns the one with a number from 1 to count.
func NewPart(number, count int) (*Part, error) {
	recorded := count - len(boundaryScripts)
	if recorded < 2 || recorded > len(scripts) || number < 1 || number > count {
		return nil, fmt.Errorf("part %d of %d does not exist: there must be %d to %d parts, numbered from 1", number, count, len(boundaryScripts)+2, len(boundaryScripts)+len(scripts))
	}
	part := &Part{Settings: maps.Clone(commonSettings)}
	if number > recorded {
		s := boundaryScripts[number-recorded-1]
		part.boundary = s.run
		maps.Copy(part.Settings, s.settings)
		return part, nil
	}
	files, err := zip.NewReader(strings.NewReader(archive), int64(len(archive)))
	if err != nil {
		return nil, fmt.Errorf("open the recordings: %w", err)
	}
	// Sequences do not share a broker with scripts, whose topics their subscriptions could match.
	ofScripts, ofSequences := files.File[:len(scripts)], files.File[len(scripts):]
	part.recordings = slices.Concat(divide(ofScripts, recorded-recorded/2), divide(ofSequences, recorded/2))[number-1]
	return part, nil
}

// divide distributes files over n lists of about equal size. Each list keeps the order of files.
func divide(files []*zip.File, n int) [][]*zip.File {
	sizes, place := make([]uint64, n), map[*zip.File]int{}
	largestFirst := func(a, b *zip.File) int { return cmp.Compare(b.UncompressedSize64, a.UncompressedSize64) }
	for _, f := range slices.SortedStableFunc(slices.Values(files), largestFirst) {
		place[f] = slices.Index(sizes, slices.Min(sizes))
		sizes[place[f]] += f.UncompressedSize64
	}
	lists := make([][]*zip.File, n)
	for _, f := range files {
		lists[place[f]] = append(lists[place[f]], f)
	}
	return lists
}

// Run plays the part, and returns an error that describes the first wrong response. restart must
// stop or kill the broker, start it again, and return once it is ready. After the recordings, the
// broker is restarted and must describe its state as before.
//
// Some scripts check timeouts to within timingMargin, so the clock must be simulated.
func (part *Part) Run(ctx context.Context, dial Dialer, restart func() error) error {
	last := part.boundary
	if last == nil {
		compare := part.compareScripts
		if scriptIndex(part.recordings[0].Name) < 0 {
			compare = part.compareSequences
		}
		if err := compare(ctx, dial); err != nil {
			return err
		}
		last = compareAcrossRestart
	}
	_, err := (&player{ctx: ctx, dial: dial, symbols: symbols{}, restartBroker: restart}).play(script{run: last})
	return err
}

func (part *Part) compareScripts(ctx context.Context, dial Dialer) error {
	// Use up producer ID 0, which the comparison cannot tell from a missing one.
	if _, err := play(ctx, dial, script{run: (*player).awaitProducerIDs}); err != nil {
		return err
	}
	for _, f := range part.recordings {
		if f.Name == "44-log-configs" {
			continue // it preallocates a segment of 1 GiB, which a restart would have to scan
		}
		var want kept
		if err := decodeFile(f, &want); err != nil {
			return err
		}
		if _, err := play(ctx, dial, script{run: func(p *player) { p.createPrerequisites(f.Name) }}); err != nil {
			return err
		}
		var report Report
		err := report.compareScript(ctx, dial, scripts[scriptIndex(f.Name)], want.Steps)
		if err = firstProblem(slices.DeleteFunc(report.Differences, dependsOnCluster), err); err != nil {
			return err
		}
	}
	return nil
}

// createPrerequisites creates what a script expects earlier scripts to have left behind, because
// those may be in other parts.
func (p *player) createPrerequisites(name string) {
	if scriptIndex(name) > scriptIndex("11-join-group") {
		call[*kmsg.CreateTopicsResponse](p, 7, createTopicsRequest(topic("groups-t", 2, 1))) // it may exist already
		p.awaitLeaders("groups-t", 2)
	}
	if name == "42-delete-groups" {
		p.awaitGroupCoordinator()
		p.expectCommit(commitRequest(p, "", "", -1, "groups-t", 0), 8, nil)
	}
}

// scriptIndex returns the position of a script in scripts, or -1 for the name of a sequence.
func scriptIndex(name string) int {
	return slices.IndexFunc(scripts, func(s script) bool { return s.name == name })
}

// firstProblem prefers a difference to an error, because it often explains the error.
func firstProblem(differences []Difference, err error) error {
	if len(differences) > 0 {
		return errors.New(differences[0].String())
	}
	return err
}

// dependsOnCluster reports whether a difference is in a list that matches its recording only in the
// recorded cluster: all groups, which earlier scripts create, or all of the broker's keys, to which
// a simulation adds some that Kafka lacks.
func dependsOnCluster(d Difference) bool {
	return strings.HasPrefix(d.Path, "ListGroups.Groups") || strings.HasPrefix(d.Path, "DescribeConfigs(broker).") && strings.HasSuffix(d.Path, ".Configs")
}

// compareSequences plays sequences concurrently, because some wait for rebalances to time out.
func (part *Part) compareSequences(ctx context.Context, dial Dialer) error {
	if err := Prepare(ctx, dial); err != nil {
		return err
	}
	errs := make([]error, len(part.recordings))
	var players sync.WaitGroup
	for i, f := range part.recordings {
		players.Go(func() { errs[i] = compareSequence(ctx, dial, f) })
	}
	players.Wait()
	return cmp.Or(errs...)
}

func compareSequence(ctx context.Context, dial Dialer, f *zip.File) error {
	want := generatedLine{Name: f.Name}
	if err := decodeFile(f, &want.kept); err != nil {
		return err
	}
	steps, err := want.play(ctx, dial, 1)
	if err != nil {
		return err
	}
	return firstProblem(CompareSteps(f.Name, steps, want.Steps))
}

func decodeFile(f *zip.File, into any) error {
	content, err := f.Open()
	if err == nil {
		err = errors.Join(json.NewDecoder(content).Decode(into), content.Close())
	}
	if err != nil {
		return &fs.PathError{Op: "decode", Path: f.Name, Err: err}
	}
	return nil
}
