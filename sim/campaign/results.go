package campaign

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"

	"odradek/chaos/oracle"
	"odradek/chaos/result"
	"odradek/linearizability/verdict"
	"odradek/sim/app"
)

// A Record is the result of one simulation, as a line of a results file.
type Record struct {
	Seed      uint64          `json:"seed"`
	Verdict   verdict.Verdict `json:"verdict,omitempty"` // empty if the simulation could not be completed
	Hash      string          `json:"hash,omitempty"`
	VirtualNs int64           `json:"virtual_ns,omitempty"`
	Kinds     []string        `json:"kinds,omitempty"`     // kinds of violation
	Open      []string        `json:"open,omitempty"`      // why the verdict is unknown or missing
	Reached   []string        `json:"reached,omitempty"`   // probes
	Used      []string        `json:"used,omitempty"`      // see chaos.Ingredients
	Sometimes map[string]bool `json:"sometimes,omitempty"` // an app's Sometimes assertions
	Hits      int             `json:"hits,omitempty"`      // faults that hit an app while it worked
	Lost      int             `json:"lost,omitempty"`      // records whose loss was permitted
	Checks    *oracle.Report  `json:"checks,omitempty"`
}

// RecordOf builds a seed's record from the return values of Campaign.Simulate.
func RecordOf(seed uint64, r *result.Result, err error) Record {
	if err != nil {
		return Record{Seed: seed, Open: []string{err.Error()}}
	}
	record := Record{
		Seed: seed, Verdict: r.Verdict, Hash: fmt.Sprintf("%016x", r.Hash), VirtualNs: int64(r.Virtual), Kinds: r.Kinds(), Reached: r.Reached, Checks: r.Checks,
		Used: r.Plan.Ingredients(r.Faults), Lost: len(r.Lost()),
	}
	if r.App != nil {
		record.Hits = r.App.Hits
	}
	if r.Verdict == verdict.Unknown {
		record.Open = r.Report.Unknown
	}
	for _, a := range r.Assertions {
		if a.Kind != app.Sometimes {
			continue
		}
		if record.Sometimes == nil {
			record.Sometimes = map[string]bool{}
		}
		record.Sometimes[a.Name] = a.True > 0
	}
	return record
}

// ResultsHeader is the first line of a results file. Its values are the same for all records of the
// file.
type ResultsHeader struct {
	Version int    `json:"odradek_results"`
	Guest   string `json:"guest"` // a checksum of the guest
	For     string `json:"for"`   // simulated duration of each run
	// Migration is set if the plans are those of chaos.DrawMigration.
	Migration bool `json:"migration,omitempty"`
	// Tiered is set if the plans are those of chaos.DrawTiered.
	Tiered bool `json:"tiered,omitempty"`
	// Standard is set if the plans are those of chaos.Standard.
	Standard bool   `json:"standard,omitempty"`
	App      string `json:"app,omitempty"`
}

// ResultsVersion is the version of the format that this package reads and writes.
const ResultsVersion = 1

// ErrResults wraps the errors of a malformed results file.
var ErrResults = errors.New("results")

// AppendResult appends a header or a record as one line.
func AppendResult(to []byte, line any) []byte {
	text, err := json.Marshal(line)
	if err != nil {
		panic("campaign: cannot encode a result as JSON: " + err.Error()) // it consists only of strings and numbers
	}
	return append(append(to, text...), '\n')
}

// ReadResults reads a results file. It ignores a truncated last line, so that the seed of that line
// runs again. whole is the length in bytes of the complete lines. A complete last line may lack its
// newline.
func ReadResults(r io.Reader) (header ResultsHeader, records []Record, whole int64, err error) {
	in := bufio.NewReader(r)
	for number := 1; ; number++ {
		line, err := in.ReadBytes('\n')
		if err == io.EOF && !json.Valid(line) {
			return header, records, whole, nil
		}
		if err != nil && err != io.EOF {
			return header, records, whole, err
		}
		if len(bytes.TrimSpace(line)) == 0 {
			whole += int64(len(line))
			continue
		}
		decoder := json.NewDecoder(bytes.NewReader(line))
		if number == 1 {
			if err := decoder.Decode(&header); err != nil || header.Version != ResultsVersion {
				return header, nil, 0, fmt.Errorf("%w: line 1 is not a header of version %d", ErrResults, ResultsVersion)
			}
		} else {
			var record Record
			if err := decoder.Decode(&record); err != nil {
				return header, nil, 0, fmt.Errorf("%w: line %d: %w", ErrResults, number, err)
			}
			records = append(records, record)
		}
		whole += int64(len(line))
	}
}

// Merge counts the records of several files. Two records of the same seed must have the same hash;
// different lists the seeds for which they do not.
func Merge(records []Record) (tally *Tally, different []uint64) {
	tally = newTally()
	sorted := slices.Clone(records)
	slices.SortStableFunc(sorted, func(a, b Record) int {
		switch {
		case a.Seed < b.Seed:
			return -1
		case a.Seed > b.Seed:
			return 1
		}
		return 0
	})
	for i, r := range sorted {
		if i > 0 && sorted[i-1].Seed == r.Seed {
			if sorted[i-1].Hash != r.Hash {
				different = append(different, r.Seed)
			}
			continue
		}
		tally.add(r)
	}
	return tally, slices.Compact(different)
}

// A Shard is one of Of equal parts of a campaign. It contains the seeds whose position in the
// campaign, counted from 0, modulo Of equals Index. The zero Shard contains all seeds.
type Shard struct{ Index, Of uint64 }

// ParseShard parses a shard such as "2/16".
func ParseShard(text string) (s Shard, err error) {
	var rest string
	n, _ := fmt.Sscanf(text, "%d/%d%s", &s.Index, &s.Of, &rest)
	if n != 2 || s.Index >= s.Of {
		return Shard{}, fmt.Errorf("shard %q: expected I/N with I from 0 to N-1, for example 2/16", text)
	}
	return s, nil
}

// has reports whether the shard contains the campaign's n-th seed.
func (s Shard) has(n uint64) bool { return s.Of == 0 || n%s.Of == s.Index }
