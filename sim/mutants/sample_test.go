package mutants

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"odradek/sim/mutants/internal/mutate"
)

// sampleFixture has five mutants. Its test detects both negations, but neither shifted boundary,
// and does not call Zero.
var sampleFixture = map[string]string{
	"go.mod": "module odradek\n\ngo 1.27\n",
	"log.go": `package log

func Full(size int) bool { return size >= 10 }

func Empty(size int) bool { return size <= 0 }

func Zero(size int) bool { return size == 0 }
`,
	"log_test.go": `package log

import "testing"

func TestLog(t *testing.T) {
	if Full(5) || Empty(5) {
		t.Error("wrong")
	}
}
`,
}

// newMeasurement returns a measurement of the fixture with real unit tests, and with simulations
// that follow a script. It appends each simulation with a mutant to simulated.
func newMeasurement(t *testing.T, size int, simulated *[]string) *measurement {
	t.Helper()
	t.Setenv("GOWORK", "off")
	root, dir := t.TempDir(), t.TempDir()
	if err := os.Mkdir(filepath.Join(root, "log"), 0o755); err != nil {
		t.Fatal(err)
	}
	for name, text := range sampleFixture {
		if name != "go.mod" {
			name = filepath.Join("log", name)
		}
		if err := os.WriteFile(filepath.Join(root, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	m := &measurement{
		Sample: &Sample{Size: size, Root: root, First: 1, Last: 4, Log: io.Discard, Done: func(Outcome, *Report) error { return nil }},
		report: Report{Size: size},
	}
	overlay, err := m.generate(t.Context(), []string{"./log"}, dir)
	if err != nil {
		t.Fatal(err)
	}
	m.test = (&unitTests{root: root, dir: dir, overlay: overlay, binaries: map[string]func() (testBinary, error){}}).run
	// Seed 1 fails. The others reach everything but Zero, and only seed 3 calls Full(10) and
	// Empty(0). All of them check the results of Full.
	m.simulate = func(_ context.Context, r simulationRequest, _ time.Duration) (result runResult, err error) {
		if r.Mutant > 0 {
			id := m.candidates[r.Mutant-1].ID
			*simulated = append(*simulated, id+" "+strconv.FormatUint(r.Seed, 10))
			if result.Hash = 1; strings.Contains(id, ":3:") {
				result.Failure = "lost-write"
			}
			return result, nil
		}
		if r.Seed == 1 {
			result.Failure = "reader-stuck"
		}
		for i, c := range m.candidates {
			if strings.Contains(c.ID, ":7:") {
				continue
			}
			result.Probes = append(result.Probes, strconv.Itoa(i+1))
			if c.Operator == mutate.Negate || r.Seed == 3 {
				result.Probes = append(result.Probes, strconv.Itoa(i+1+len(m.candidates)))
			}
		}
		return result, nil
	}
	return m
}

func TestSampleRunsOnlyWhatCanDetectAMutantAndResumes(t *testing.T) {
	if testing.Short() {
		t.Skip("builds a test binary")
	}
	name := filepath.Join(t.TempDir(), "results")
	run := func(m *measurement) (outcomes []string) {
		var err error
		if m.Ledger, err = OpenLedger(name, "abc"); err != nil {
			t.Fatal(err)
		}
		defer m.Ledger.Close()
		if err := m.run(t.Context()); err != nil {
			t.Fatal(err)
		}
		for _, o := range m.report.Outcomes {
			outcomes = append(outcomes, o.ID+"; "+o.simulations()+"; "+o.tests())
		}
		return slices.Sorted(slices.Values(outcomes))
	}
	var simulated []string
	m := newMeasurement(t, 4, &simulated)
	want := []string{
		"log/log.go:3:40:boundary; seed 3: lost-write; missed",
		"log/log.go:3:40:negate; seed 2: lost-write; TestLog",
		"log/log.go:5:41:boundary; missed (reached 3, differed 1, changed 1); missed",
		"log/log.go:5:41:negate; missed (reached 3, differed 3, changed 3); TestLog",
	}
	if got := run(m); !slices.Equal(got, want) {
		t.Errorf("got the outcomes %q, want %q", got, want)
	}
	if len(simulated) != 6 || !slices.Equal(m.report.FailingSeeds, []uint64{1}) {
		t.Errorf("got the simulations %q and the failing seeds %v, want six and [1]", simulated, m.report.FailingSeeds)
	}
	resumed := newMeasurement(t, 4, nil)
	resumed.simulate, resumed.test = nil, nil // the ledger has every result
	if got := run(resumed); !slices.Equal(got, want) {
		t.Errorf("got the outcomes %q from the ledger, want %q", got, want)
	}
}

func TestSampleRejectsTooFewMutantsAndUnknownClasses(t *testing.T) {
	if err := newMeasurement(t, 5, nil).run(t.Context()); err == nil || !strings.Contains(err.Error(), "reach only 4 of 5") {
		t.Errorf("got error %v, want one that reports too few reached mutants", err)
	}
	m := newMeasurement(t, 4, nil)
	m.Classes = Classes{"log/log.go:7:40:negate": {Name: classReal, line: 9}}
	if err := m.run(t.Context()); err == nil || !strings.Contains(err.Error(), "line 9 of the classes") {
		t.Errorf("got error %v, want one that names the line of the unknown mutant", err)
	}
}

func TestFailingTestIsNamed(t *testing.T) {
	for output, want := range map[string]string{
		"noise\n--- FAIL: TestA (0.00s)\n    a_test.go:3: wrong\nFAIL\n": "TestA: a_test.go:3: wrong",
		"panic: test timed out after 1m0s\n":                             "cut off: panic: test timed out after 1m0s",
		"noise\nfatal error: sync: unlock of unlocked mutex\n":           "crash: fatal error: sync: unlock of unlocked mutex",
	} {
		if failure, detail := testFailure([]byte(output)); failure+": "+detail != want {
			t.Errorf("%q: got %q and %q, want %q", output, failure, detail, want)
		}
	}
}
