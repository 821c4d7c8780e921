package goroutines_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"odradek/broker/base/testutil"
	"odradek/sim/clock"
	"odradek/sim/goroutines"
	"odradek/sim/host"
)

var guest = sync.OnceValues(func() (*host.Program, error) {
	dir, err := os.MkdirTemp("", "guest")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	name := filepath.Join(dir, "guest.wasm")
	build := exec.Command("go", "build", "-trimpath", "-buildvcs=false", "-ldflags=-s -w", "-o", name, "./testdata/guest")
	build.Env = append(os.Environ(), "GOOS=wasip1", "GOARCH=wasm")
	if out, err := build.CombinedOutput(); err != nil {
		return nil, fmt.Errorf("build the guest: %w\n%s", err, out)
	}
	wasm, err := os.ReadFile(name)
	if err != nil {
		return nil, err
	}
	return host.Compile(context.Background(), wasm, host.CompileOptions{})
})

// start returns a simulation in which the guest runs in the given mode.
func start(t testing.TB, mode string, configure func(*host.Config)) (*host.Simulation, *host.Node) {
	t.Helper()
	program, err := guest()
	testutil.Must(t, err)
	config := host.DefaultConfig(1, program)
	configure(&config)
	simulation := host.New(config)
	t.Cleanup(func() { simulation.Close() })
	node, err := simulation.AddNode(host.NodeConfig{Name: "n", IP: "10.0.0.1", Args: []string{"guest", mode}})
	testutil.Must(t, err)
	testutil.Must(t, node.Start())
	return simulation, node
}

// at formats the frame of a function at the guest's line that ends with a comment.
func at(t *testing.T, function, comment string) string {
	t.Helper()
	source, err := os.ReadFile("testdata/guest/main.go")
	testutil.Must(t, err)
	before, _, found := bytes.Cut(source, []byte("// "+comment+"\n"))
	if !found {
		t.Fatalf("the guest has no comment %q", comment)
	}
	return fmt.Sprintf("main.%s (odradek/sim/goroutines/testdata/guest/main.go:%d)", function, bytes.Count(before, []byte("\n"))+1)
}

func expect(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("the stacks lack\n%s\ngot:\n%s", part, text)
		}
	}
}

func format(t *testing.T, node *host.Node) string {
	t.Helper()
	stacks, err := node.Goroutines()
	testutil.Must(t, err)
	return strings.Join(goroutines.Lines(stacks), "\n")
}

func TestBlockedGoroutinesHaveTheirLinesAndWaitReasons(t *testing.T) {
	simulation, node := start(t, "sleep", func(*host.Config) {})
	if _, err := node.Goroutines(); err == nil {
		t.Error("got stacks before the program ran, want an error")
	}
	testutil.Must(t, simulation.Run(clock.Time(time.Second)))
	expect(t, format(t, node),
		"goroutine 1 [sleep]\n  in time.Sleep (", "in "+at(t, "main", "sleep"),
		"3 goroutines [chan receive]\n  in "+at(t, "receive[...]", "receive")+"\n  created by "+at(t, "main", "go receive"),
		"[sync.Mutex.Lock]\n  in sync.(*Mutex).Lock (", "in "+at(t, "inlined", "lock")+"\n  in "+at(t, "lock", "call inlined"))
	stacks, _ := node.Goroutines()
	var states []string
	for _, s := range stacks {
		states = append(states, s.State)
	}
	if want := []string{"sleep", "sync.Mutex.Lock", "chan receive", "select (no cases)"}; !slices.Equal(states, want) {
		t.Fatalf("got the states %q, want %q, without the runtime's goroutines", states, want)
	}
	if deep := stacks[3]; !deep.Truncated || len(deep.Frames) != 100 {
		t.Errorf("the recursion has %d frames and truncated=%t, want 100 and true", len(deep.Frames), deep.Truncated)
	}
	if frames := stacks[0].Frames; frames[0].Own || !frames[1].Own {
		t.Errorf("got %+v, want only main.main to be the program's own", frames)
	}
}

func TestRunningGoroutineIsFoundDuringAHostCall(t *testing.T) {
	var last string
	simulation, _ := start(t, "write", func(c *host.Config) {
		c.OnStdout = func(n *host.Node, _ clock.Time, _ []byte) { last = format(t, n) }
	})
	testutil.Must(t, simulation.Run(clock.Time(time.Second)))
	expect(t, last, "goroutine 1 [running]\n  in syscall.Write (", "in "+at(t, "write", "write")+"\n  in "+at(t, "main", "call write"))

	// The only parameter of a sync also occurs in the frames of its callers and of earlier calls.
	simulation, node := start(t, "sync", func(*host.Config) {})
	testutil.Must(t, simulation.Run(clock.Time(50*time.Millisecond)))
	text := format(t, node)
	expect(t, text, "goroutine 1 [running]", "in "+at(t, "main", "sync"))
	if strings.Contains(text, "Write") || strings.Contains(text, "Create") {
		t.Errorf("the stacks have remains of an earlier call:\n%s", text)
	}
}

func TestSpinErrorStartsWithTheSpinningGoroutine(t *testing.T) {
	simulation, _ := start(t, "spin", func(c *host.Config) { c.SpinLimit = 5 * time.Millisecond })
	err := simulation.Run(clock.Time(time.Second))
	if !errors.Is(err, host.ErrSpin) {
		t.Fatalf("got %v, want ErrSpin", err)
	}
	expect(t, err.Error(), "anything\n    goroutine 1 [running]\n", "in "+at(t, "main", "spin"))
}

func TestReadingStacksDoesNotChangeTheHash(t *testing.T) {
	var hashes []uint64
	for _, read := range []bool{false, true} {
		simulation, node := start(t, "sync", func(*host.Config) {})
		for step := range 10 {
			testutil.Must(t, simulation.Run(clock.Time(time.Duration(step+1)*time.Millisecond)))
			if read {
				format(t, node)
			}
		}
		hashes = append(hashes, simulation.Hash())
	}
	if hashes[0] != hashes[1] {
		t.Errorf("the hash is %016x with stacks, want %016x as without", hashes[1], hashes[0])
	}
}

func TestSummaryIsBoundedAndKeepsOwnFrames(t *testing.T) {
	stack := goroutines.Stack{IDs: []uint64{7, 8}, State: "select"}
	for i := range 20 {
		stack.Frames = append(stack.Frames, goroutines.Frame{Function: fmt.Sprintf("example.com/p.f%d", i), File: "p.go", Line: i, Own: i >= 17})
	}
	lines := goroutines.Summary(slices.Repeat([]goroutines.Stack{stack}, 9))
	want := []string{
		"2 goroutines [select]", "  in p.f0 (p.go:0)", "  ...", "  in p.f15 (p.go:15)",
		"  in p.f16 (p.go:16)", "  in p.f17 (p.go:17)", "  in p.f18 (p.go:18)", "  in p.f19 (p.go:19)",
	}
	if want = append(slices.Repeat(want, 5), "other goroutines: 8; --at shows all"); !slices.Equal(lines, want) {
		t.Errorf("got\n%s\nwant\n%s", strings.Join(lines, "\n"), strings.Join(want, "\n"))
	}
}

// snapshot returns the memory of the guest while its main goroutine syncs file descriptor 4.
func snapshot(t testing.TB) (memory []byte, params []uint64) {
	simulation, _ := start(t, "sync", func(c *host.Config) {
		c.OnFree = func(_ *host.Node, freed []byte) { memory = bytes.Clone(freed) }
	})
	testutil.Must(t, simulation.Run(clock.Time(50*time.Millisecond)))
	testutil.Must(t, simulation.Close())
	return memory, []uint64{4}
}

func TestUnsupportedLayoutIsAnError(t *testing.T) {
	memory, params := snapshot(t)
	for _, c := range []struct{ old, changed, want string }{
		{"\xf1\xff\xff\xff\x00\x00\x01\x08", "\xf2\xff\xff\xff\x00\x00\x01\x08", "no function table"},
		{"\x08stktopsp", "\x08stktopSP", "runtime.g has no field stktopsp"},
		{"\x06gofunc", "\x06goFunc", "runtime.moduledata has no field gofunc"},
		{"runtime.goexit\x00", "runtime.goExit\x00", "cannot be unwound"},
	} {
		stacks, err := goroutines.Read(bytes.ReplaceAll(memory, []byte(c.old), []byte(c.changed)), params)
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("with %q: got %d stacks and the error %v, want %q", c.changed, len(stacks), err, c.want)
		}
	}
}

// FuzzRead overwrites a part of a real program's memory with a pattern, or cuts the memory off.
func FuzzRead(f *testing.F) {
	memory, params := snapshot(f)
	const parts = 12
	for i := range parts {
		part := uint32(len(memory) / parts)
		f.Add(uint32(i)*part, part, []byte{0xff})
		f.Add(uint32(i)*part, part, []byte{1, 0x10, 0, 0, 0, 0, 0, 0})
		f.Add(uint32(i)*part, part, []byte{})
	}
	f.Fuzz(func(t *testing.T, from, length uint32, pattern []byte) {
		corrupt := bytes.Clone(memory)
		rest := corrupt[int(from)%len(corrupt):]
		if len(pattern) == 0 {
			corrupt, rest = corrupt[:len(corrupt)-len(rest)], nil
		}
		for i := range min(int(length), len(rest)) {
			rest[i] = pattern[i%len(pattern)]
		}
		stacks, err := goroutines.Read(corrupt, params)
		if err != nil && stacks != nil {
			t.Errorf("got %d stacks together with the error %v", len(stacks), err)
		}
		goroutines.Summary(stacks)
	})
}
