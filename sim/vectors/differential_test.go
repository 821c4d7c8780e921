package vectors

import (
	"context"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
	"pgregory.net/rapid"

	_ "odradek/broker/base/steady"
)

var (
	ours      = flag.String("ours", "", "`host:port` of a fresh single-node cluster to compare with -reference, using random sequences")
	reference = flag.String("reference", "", "`host:port` of a fresh single-node Kafka cluster, for -ours")
	keep      = flag.String("keep", "", "`name` under which to store the shrunk sequence as a vector, if there is a difference")
	movesMax  = flag.Int("moves", 12, "maximum number of moves in a sequence")
)

// genMoves generates sequences of the given kinds of moves, in versions that both brokers support.
func genMoves(all []Kind, versions map[kmsg.Key][2]int16) *rapid.Generator[[]Move] {
	var kinds []Kind
	for _, k := range all {
		if _, both := versions[k.Key]; both {
			kinds = append(kinds, k)
		}
	}
	return rapid.SliceOfN(rapid.Custom(func(t *rapid.T) Move {
		k := kinds[rapid.IntRange(0, len(kinds)-1).Draw(t, "kind")]
		m := Move{Kind: k.Name, Version: rapid.Int16Range(versions[k.Key][0], versions[k.Key][1]).Draw(t, "version")}
		for _, d := range k.Dimensions {
			option := 0
			// Prefer the default, or most moves would be invalid in several ways.
			if rapid.IntRange(0, 2).Draw(t, "default "+d.Name) > 0 {
				option = rapid.IntRange(0, len(d.Options)-1).Draw(t, d.Name)
			}
			m.With = append(m.With, d.Options[option])
		}
		return m
	}), 1, *movesMax)
}

// commonVersions returns the versions of each API that both brokers support. Produce is advertised
// from version 0 for old clients, but supported only from 3.
func commonVersions(a, b map[kmsg.Key][2]int16) map[kmsg.Key][2]int16 {
	both := make(map[kmsg.Key][2]int16)
	for key, ofA := range a {
		ofB, has := b[key]
		from, to := max(ofA[0], ofB[0]), min(ofA[1], ofB[1])
		if key == kmsg.Produce {
			from = max(from, 3)
		}
		if has && from <= to {
			both[key] = [2]int16{from, to}
		}
	}
	return both
}

// brokerPair is two brokers that get the same requests. If there are guests, they send the
// requests, and their permissions change.
type brokerPair struct {
	ours, reference Dialer
	guests          *[2]Guests
}

// play plays moves against one of the brokers.
func (s brokerPair) play(ctx context.Context, side int, name string, moves []Move) ([]Step, error) {
	if s.guests != nil {
		return s.guests[side].SequenceAs(ctx, name, moves)
	}
	return Sequence(ctx, [...]Dialer{s.ours, s.reference}[side], name, moves)
}

// kinds returns the kinds of moves to generate. With guests, one in four changes their permissions.
func (s brokerPair) kinds() []Kind {
	kinds := Kinds()
	if s.guests == nil {
		return kinds
	}
	kinds = slices.DeleteFunc(append(kinds, permissionMoves[2:]...), func(k Kind) bool { return k.Name == joinSecondMember })
	for range len(kinds) / 5 {
		kinds = append(kinds, permissionMoves[0])
	}
	return append(kinds, permissionMoves[1])
}

// finding is a sequence to which the two brokers respond differently.
type finding struct {
	moves []Move
	what  string // the first difference or the error that prevented comparison; empty if none
	where string // the API of the difference, which shrinking preserves
}

// compare plays moves against both brokers concurrently.
func (s brokerPair) compare(ctx context.Context, name string, moves []Move) finding {
	type played struct {
		steps []Step
		err   error
	}
	theirs := make(chan played, 1)
	go func() {
		steps, err := s.play(ctx, 1, name, moves)
		theirs <- played{steps, err}
	}()
	steps, err := s.play(ctx, 0, name, moves)
	want := <-theirs
	var differences []Difference
	switch {
	case err != nil:
		err = fmt.Errorf("ours: %w", err)
	case want.err != nil:
		err = fmt.Errorf("the reference: %w", want.err)
	default:
		differences, err = CompareSteps(name, steps, want.steps)
	}
	switch {
	case err != nil:
		return finding{moves, err.Error(), "error"}
	case len(differences) > 0:
		api, _, _ := strings.Cut(differences[0].Path, ".")
		return finding{moves, differences[0].String(), api}
	}
	return finding{}
}

// differential generates sequences until one gets different responses, and shrinks it. It then
// fails t and stores the sequence in found.
func (s brokerPair) differential(t rapid.TB, versions map[kmsg.Key][2]int16, run string, found *finding) {
	sequences := 0
	generator := genMoves(s.kinds(), versions)
	rapid.Check(t, func(r *rapid.T) {
		sequences++
		if f := s.compare(r.Context(), fmt.Sprint(run, sequences), generator.Draw(r, "moves")); f.what != "" {
			*found = f // the last failure is the shortest
			r.Fatal(f.where)
		}
	})
}

// versions returns the versions that both brokers support.
func (s brokerPair) versions(ctx context.Context) (map[kmsg.Key][2]int16, error) {
	a, err := Versions(ctx, s.ours)
	if err != nil {
		return nil, err
	}
	b, err := Versions(ctx, s.reference)
	return commonVersions(a, b), err
}

// TestDifferential compares a broker with the reference. `make differential` starts both.
func TestDifferential(t *testing.T) {
	if *ours == "" || *reference == "" {
		t.Skip("no -ours and -reference addresses")
	}
	s := brokerPair{ours: dialer(*ours), reference: dialer(*reference)}
	for _, dial := range []Dialer{s.ours, s.reference} {
		if err := Prepare(t.Context(), dial); err != nil {
			t.Fatal(err)
		}
	}
	versions, err := s.versions(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	found := s.find(t, versions, "random")
	found.report(t)
	if found.what == "" || *keep == "" {
		return
	}
	file, content, err := Keep(t.Context(), s.reference, *keep, found.moves)
	if err == nil {
		err = os.WriteFile(filepath.Join(directory, file), content, 0o644)
	}
	if err != nil {
		t.Error(err)
	}
}

func (f finding) report(t *testing.T) {
	if f.what == "" {
		return
	}
	t.Error(f.what)
	for _, m := range f.moves {
		t.Logf("v%d %v", m.Version, m)
	}
}

// TestDifferentialACLs is like TestDifferential, with a guest user and random ACLs. `make
// differential-acls` starts both brokers.
func TestDifferentialACLs(t *testing.T) {
	if *ours == "" || *reference == "" {
		t.Skip("no -ours and -reference addresses")
	}
	guests := [2]Guests{guestsOf(*ours), guestsOf(*reference)}
	s := brokerPair{ours: guests[0].Root, reference: guests[1].Root, guests: &guests}
	for _, g := range guests {
		if err := Prepare(t.Context(), g.Root); err != nil {
			t.Fatal(err)
		}
	}
	versions, err := s.versions(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	s.find(t, versions, "random").report(t)
}

// quiet is a test that records a failure instead of reporting it, because rapid's report is too
// verbose.
type quiet struct {
	rapid.TB
	failed bool
}

func (q *quiet) Errorf(string, ...any) { q.failed = true }
func (q *quiet) Fatalf(string, ...any) { q.FailNow() }
func (q *quiet) Fail()                 { q.failed = true }
func (q *quiet) FailNow()              { q.failed = true; runtime.Goexit() }
func (q *quiet) Failed() bool          { return q.failed }

// find is like differential, but returns the difference instead of failing the test.
func (s brokerPair) find(t rapid.TB, versions map[kmsg.Key][2]int16, run string) (found finding) {
	var done sync.WaitGroup
	done.Go(func() { s.differential(&quiet{TB: t}, versions, run, &found) })
	done.Wait()
	return found
}
