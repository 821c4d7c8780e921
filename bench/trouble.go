package bench

import (
	"embed"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"time"

	"odradek/broker/base/textfile"
	"odradek/chaos"
	"odradek/chaos/proc"
)

// Trouble specifies the faults to inject while a workload runs. Its JSON form is the format of a
// faults file. Times are relative to the start of producing, and topics are named t0, t1, … in the
// workload's order. Once all faults are undone, the producers continue for the duration in After.
// The run's length therefore depends on how fast the brokers recover.
type Trouble struct {
	Name     string `json:"name,omitempty"`
	Workload string `json:"workload,omitempty"` // the preset that it is designed for
	// Schedule lists the process and disk faults, of the kinds crash, stop, pause, slow-disk and
	// stall-disk.
	Schedule chaos.Schedule `json:"schedule,omitempty"`
	Moves    []Move         `json:"moves,omitempty"`
	Members  []Member       `json:"members,omitempty"`
	After    chaos.Duration `json:"after"`
}

// A Move reassigns every replica to the node with the next higher ID. It lasts until no
// reassignment is in progress.
type Move struct {
	At chaos.Duration `json:"at"`
}

// A Member is a consumer that joins the first group and leaves it after For.
type Member struct {
	At  chaos.Duration `json:"at"`
	For chaos.Duration `json:"for"`
}

//go:embed troubles/*.json
var troubleFiles embed.FS

// Troubles returns the names of the built-in fault sets.
func Troubles() []string {
	files, err := fs.Glob(troubleFiles, "troubles/*.json")
	if err != nil {
		panic(err) // the pattern is malformed
	}
	for i, file := range files {
		files[i] = strings.TrimSuffix(strings.TrimPrefix(file, "troubles/"), ".json")
	}
	return files
}

// NamedTrouble returns the built-in fault set with the given name.
func NamedTrouble(name string) (Trouble, error) {
	text, err := troubleFiles.ReadFile("troubles/" + name + ".json")
	if err != nil {
		return Trouble{}, fmt.Errorf("unknown faults %q: use a file, or one of %s", name, strings.Join(Troubles(), ", "))
	}
	t, err := ParseTrouble(text)
	t.Name = name
	return t, err
}

// ParseTrouble parses a faults file. It rejects unknown fields.
func ParseTrouble(text []byte) (Trouble, error) {
	var t Trouble
	document, err := textfile.ParseJSON(text, &t, textfile.KnownFields)
	if err == nil {
		err = document.Locate(t.check())
	}
	if err != nil {
		return t, fmt.Errorf("faults: %w", err)
	}
	return t, nil
}

// troubleKinds are the kinds of fault that can be injected into a process through a Control.
var troubleKinds = chaos.KindsOf((*proc.Processes)(nil))

func (t *Trouble) check() error {
	for i, f := range t.Schedule {
		switch {
		case !slices.Contains(troubleKinds, f.Kind):
			return fmt.Errorf("schedule[%d]: kind %q: must be one of %v", i, string(f.Kind), troubleKinds)
		case f.At <= 0 || f.For <= 0:
			return fmt.Errorf("schedule[%d]: at %s, for %s: both must be positive", i, f.At, f.For)
		}
	}
	for i, m := range t.Moves {
		if m.At <= 0 {
			return fmt.Errorf("moves[%d]: at %s: must be positive", i, m.At)
		}
	}
	for i, m := range t.Members {
		if m.At <= 0 || m.For <= 0 {
			return fmt.Errorf("members[%d]: at %s, for %s: both must be positive", i, m.At, m.For)
		}
	}
	switch {
	case len(t.Schedule)+len(t.Moves)+len(t.Members) == 0:
		return errors.New("schedule, moves and members are all empty")
	case t.After <= 0:
		return fmt.Errorf("after %s: must be positive", t.After)
	}
	return nil
}

// planned returns the duration of the faults plus After, assuming that nothing runs late.
func (t *Trouble) planned() time.Duration {
	last := chaos.Duration(0)
	for _, f := range t.Schedule {
		last = max(last, f.At+f.For)
	}
	for _, m := range t.Moves {
		last = max(last, m.At)
	}
	for _, m := range t.Members {
		last = max(last, m.At+m.For)
	}
	return (last + t.After).D()
}

// checkWorkload returns an error unless w can measure the effect of the faults. That requires a
// fixed rate and concurrent consumers.
func (t *Trouble) checkWorkload(w Workload) error {
	switch {
	case w.Client != clientRecords || w.Rate == 0 || w.Read != readConcurrently || w.Acks != "all" || w.TransactionRecords > 0 || w.Groups > 1 || w.BacklogSeconds > 0:
		return errors.New(`faults need a workload with client "records", a rate, acks "all", read "beside", at most one group, and no transactions or backlog`)
	case newPayload(w).sizeMin < stampBytes:
		return fmt.Errorf("faults need values of at least %d bytes, which identify each record", stampBytes)
	case len(t.Members) > 0 && w.Groups != 1:
		return errors.New("members need a group to join: groups must be 1")
	}
	return nil
}

// A Struck is a fault that was injected during a run. Its times are in seconds since the start,
// like those of Result.Series.
type Struck struct {
	Words string  `json:"words"`
	From  float64 `json:"from"`
	To    float64 `json:"to"`
}

// A Phase holds the client statistics before, during or after the faults.
type Phase struct {
	Name    string  `json:"name"`
	Seconds float64 `json:"seconds"`
	Written int64   `json:"written"` // records acknowledged in the phase
	Read    int64   `json:"read"`
	// WriteGapMs is the longest interval between two acknowledgements on one partition, and
	// ReadGapMs the longest between two reads. A gap counts towards the phase that covers most of
	// it.
	WriteGapMs float64 `json:"write_gap_ms"`
	ReadGapMs  float64 `json:"read_gap_ms"`
	// A record's latency likewise counts towards the phase that covers most of it.
	Produce  Percentiles `json:"produce_ms"`
	EndToEnd Percentiles `json:"end_to_end_ms"`
}

// phaseNames are in chronological order.
var phaseNames = [3]string{"before", "during", "after"}
