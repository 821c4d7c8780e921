package check

import (
	"io/fs"
	"math/rand/v2"
	"strings"
	"testing"

	"odradek/broker/base/testutil"
	"odradek/sim/disksim"
	"odradek/sim/host"
)

// A disk failure justifies a deliberate exit, but not a bug that it exposes.
func TestDiskFailureDoesNotExcuseBug(t *testing.T) {
	for _, c := range []struct {
		name   string
		exit   host.Exit
		detail string // the process's last
		died   bool   // and that is the broker's own doing
	}{
		{"it returns with an error", host.Exit{Reason: host.Exited, Code: 1}, "odradek: /data/x: I/O error", false},
		{"raft panics with what the disk said", host.Exit{Reason: host.Exited, Code: 2}, "panic: index 10: /data/__cluster_metadata/log/1.log at 1822: I/O error", false},
		{"raft panics with what its store said", host.Exit{Reason: host.Exited, Code: 2}, "panic: failed to save current term: raftstore: unusable after a failed write", false},
		{"there is no memory", host.Exit{Reason: host.Exited, Code: 2}, "fatal error: runtime: out of memory", false},
		{"an index is out of range", host.Exit{Reason: host.Exited, Code: 2}, "panic: runtime error: index out of range [5] with length 3", true},
		{"an error that names a file leads to nil", host.Exit{Reason: host.Exited, Code: 2}, "panic: runtime error: invalid memory address: /data/x", true},
		{"an invariant of the broker's is broken", host.Exit{Reason: host.Exited, Code: 2}, "panic: commitlog: a replacement ends at 5, not 7", true},
		{"everybody waits", host.Exit{Reason: host.Exited, Code: 2}, "fatal error: all goroutines are asleep - deadlock!", true},
		{"a map is written by two", host.Exit{Reason: host.Exited, Code: 2}, "fatal error: concurrent map writes", true},
		{"a trap", host.Exit{Reason: host.Faulted, Err: fs.ErrInvalid}, "", true},
	} {
		t.Run(c.name, func(t *testing.T) {
			var found reported
			processes, n := NewProcesses(&found), nodesWith(t, nil)[0]
			processes.Logged(n, 0, []byte(c.detail))
			processes.Ended(n, 0, c.exit, true, true)
			if died := len(found) > 0; died != c.died {
				t.Errorf("got violations %v, want any = %v", found, c.died)
			}
			for _, v := range found {
				if v.Kind != "broker-died" || !strings.Contains(v.Words, c.detail) {
					t.Errorf("got %v, want broker-died with the expected text", v)
				}
			}
		})
	}
}

// A violation quotes the panic message without the stack traces, and does not reuse it for the next
// process.
func TestPanicIsQuoted(t *testing.T) {
	var found reported
	processes, n := NewProcesses(&found), nodesWith(t, nil)[0]
	for _, line := range []string{"level=INFO msg=x", "panic: index out of range", "\tsecond line", "", "goroutine 1 [running]:"} {
		processes.Logged(n, 0, []byte(line))
	}
	for range 2 {
		processes.Ended(n, 0, host.Exit{Reason: host.Exited, Code: 2, Stderr: []string{"last"}}, true, false)
	}
	if len(found) != 2 || found[0].Words != "node-1 exited with code 2\n    panic: index out of range\n    \tsecond line" || found[1].Words != "node-1 exited with code 2\n    last" {
		t.Errorf("got %q, want two violations that each quote their own process", found)
	}
}

func TestMisdirectedWriteJustifiesOnlyAnExitThatNamesItsFile(t *testing.T) {
	disk := disksim.New(rand.New(rand.NewPCG(1, 1)), disksim.Params{})
	for _, name := range []string{"/intact.log", "/damaged.log"} {
		file, err := disk.Open(name, disksim.OpenFlags{Create: true})
		testutil.Must(t, err)
		disk.SetFaults(disksim.Faults{})
		_, err = file.WriteAt(make([]byte, 2*disksim.BlockSize), 0)
		testutil.Must(t, err)
		if name == "/damaged.log" {
			disk.SetFaults(disksim.Faults{MisdirectPPM: 1_000_000})
			_, err = file.WriteAt([]byte{1}, 0)
			testutil.Must(t, err)
		}
	}
	for stderr, want := range map[string]bool{
		"odradek: corrupt: /damaged.log at byte 7":            true,
		"panic: corrupt: /damaged.log\n\ngoroutine 1":         true,
		"odradek: corrupt: /intact.log at byte 7":             false,
		"level=WARN file=/damaged.log\nodradek: cannot start": false,
		"": false,
	} {
		processes, n := NewProcesses(new(reported)), nodesWith(t, disk)[0]
		exit := host.Exit{Reason: host.Exited, Code: 1, Stderr: strings.Split(stderr, "\n")}
		for _, line := range exit.Stderr {
			processes.Logged(n, 0, []byte(line))
		}
		if got := processes.NamesDamagedFile(n, exit); got != want {
			t.Errorf("after %q: got %t, want %t", stderr, got, want)
		}
	}
}
