package proc

import (
	"context"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"odradek/chaos/apps/external"
)

func shell(script string) []string { return []string{"sh", "-c", script} }

func newTestRun(t *testing.T) *appRun {
	return &appRun{run: &run{options: Options{Dir: t.TempDir()}}}
}

func TestDependencyIsSetUpOnceItIsReady(t *testing.T) {
	const server = "while [ ! -e checked ]; do sleep 0.01; done; touch up; exec sleep 600"
	for _, c := range []struct{ command, setup, want string }{
		{server, "test -e up", ""},
		{server, "echo no such table; exit 3", "the setup of dependency db exited with code 3\n    no such table"},
		{"echo bad option", "true", "dependency db exited with code 0, but must run in the foreground until the end\n    bad option"},
	} {
		a := newTestRun(t)
		d := &dependency{run: a, machine: machine{values: a.placeholders("db", ""), logName: filepath.Join(a.options.Dir, "db.log")}, Dependency: external.Dependency{
			Name: "db", Dir: a.options.Dir, Command: shell(c.command), Ready: shell("test -e up || { touch checked; false; }"), Setup: shell(c.setup),
		}}
		ctx, abort := context.WithCancelCause(t.Context())
		got := ""
		if err := d.start(ctx, abort); ctx.Err() != nil {
			got = context.Cause(ctx).Error()
		} else if err != nil {
			got = err.Error()
		}
		if d.stop(); got != c.want || len(d.process.Load().members()) > 0 {
			t.Errorf("got the error %q and the remaining processes %v, want %q and none", got, d.process.Load().members(), c.want)
		}
		abort(nil)
	}
}

func TestOutputOfAFailedSinkCommandDoesNotCount(t *testing.T) {
	for _, c := range []struct {
		script string
		limit  time.Duration
		rows   []string
		err    string
	}{
		{"echo a; echo warning >&2; echo b", Patience, []string{"a", "b"}, ""},
		{"echo a; echo connection lost >&2; exit 2", Patience, nil, "exited with code 2\n    connection lost"},
		{"echo a; sleep 600", 50 * time.Millisecond, nil, "did not finish within"},
		{"echo a; sleep 600 &", 50 * time.Millisecond, nil, "did not finish within"}, // the child may still print rows
	} {
		var rows []string
		var err error
		sink := external.Sink{Name: "ledger", Command: shell(c.script)}
		sink.Read(nil, sinkAccess{sink, newTestRun(t), t.Context(), c.limit}, func(r []string, e error) { rows, err = r, e })
		if !slices.Equal(rows, c.rows) || (err == nil) != (c.err == "") || err != nil && !strings.HasPrefix(err.Error(), "its command "+c.err) {
			t.Errorf("%s: got %q and the error %v, want %q and %q", c.script, rows, err, c.rows, c.err)
		}
	}
}
