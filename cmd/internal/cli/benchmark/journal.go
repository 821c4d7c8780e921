package benchmark

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"

	"odradek/bench/capacity"
	"odradek/broker/base/textfile"
	"odradek/broker/env"
	"odradek/broker/env/osenv"
)

const journalSuffix = ".resume"

// A journal is the file from which an interrupted study resumes.
type journal struct {
	// ID is part of the names of the study's topics and groups.
	ID    string           `json:"id"`
	Saved *capacity.Report `json:"report"`

	name string
	lock io.Closer
}

// openJournal reads a journal, or starts one. It fails if another process uses it, whose topics it would
// otherwise erase.
func openJournal(name string) (j *journal, err error) {
	j = &journal{ID: fmt.Sprintf("%012x", rand.Uint64N(1<<48)), name: name}
	if j.lock, err = osenv.New().Disk.Lock(j.lockName()); err != nil {
		return nil, fmt.Errorf("%s: %w; if another run uses it, choose another --report", name, err)
	}
	text, err := os.ReadFile(name)
	if errors.Is(err, fs.ErrNotExist) {
		return j, nil
	} else if err == nil {
		err = j.parse(text)
	}
	if err != nil {
		j.close()
		return nil, fmt.Errorf("%s: %w; delete it to start again", name, err)
	}
	return j, nil
}

func (j *journal) lockName() string { return j.name + ".lock" }

func (j *journal) parse(text []byte) error {
	if _, err := textfile.ParseJSON(text, j, textfile.AnyField); err != nil {
		return err
	}
	if j.Saved == nil || slices.ContainsFunc(j.Saved.Trials, func(t *capacity.Trial) bool {
		return t == nil || len(t.Steps) == 0 || t.Stage != capacity.Survey && t.Warmup == nil ||
			!slices.ContainsFunc(j.Saved.Plan.Clusters, func(c capacity.Cluster) bool { return c.Name == t.Cluster })
	}) {
		return errors.New("it is not the progress of a benchmark")
	}
	return nil
}

// resume adds the saved trials to a new report. It fails if they were measured with other parameters.
func (j *journal) resume(report *capacity.Report) error {
	if j.Saved == nil || len(j.Saved.Trials) == 0 {
		return nil
	}
	conditions := func(r *capacity.Report) string {
		text, _ := json.Marshal([]any{r.Plan, r.Machine.Cores, r.Machine.CPU}) // All numbers are finite.
		return string(text)
	}
	if conditions(j.Saved) != conditions(report) {
		return fmt.Errorf("%s is from a run with other parameters, clusters or hardware: %s; repeat that run, delete the file, or choose another --report", j.name, j.Saved.Command)
	}
	report.Began, report.Trials = j.Saved.Began, j.Saved.Trials
	return nil
}

func (j *journal) save(report *capacity.Report) error {
	j.Saved = report
	text, err := json.Marshal(j)
	if err != nil {
		return err
	}
	return env.WriteFileAtomic(osenv.New().Disk, filepath.ToSlash(j.name), text)
}

func (j *journal) remove() error { return os.Remove(j.name) }

func (j *journal) close() {
	j.lock.Close()
	_ = os.Remove(j.lockName()) // An empty file does no harm.
}
