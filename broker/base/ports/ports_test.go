package ports

import (
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"

	"odradek/broker/base/testutil"
)

// holdBlock is an environment variable that makes the test binary hold the block that starts at its
// value, until standard input is closed.
const holdBlock = "ODRADEK_TEST_HOLD_BLOCK"

// innerSize is the size of a block that a test places inside a leased one, so that no other process
// competes for it while it is released.
const innerSize = 3

func TestMain(m *testing.M) {
	var first int
	if _, err := fmt.Sscan(os.Getenv(holdBlock), &first); err != nil {
		os.Exit(m.Run())
	}
	var l Lease
	defer l.Release()
	fmt.Println(l.acquire(first, innerSize) == nil)
	io.Copy(io.Discard, os.Stdin)
}

func newLease(t *testing.T) *Lease {
	l := &Lease{}
	t.Cleanup(l.Release)
	return l
}

func TestConcurrentLeasesReturnDistinctFreePorts(t *testing.T) {
	var seen sync.Map
	var holders sync.WaitGroup
	for range 3 {
		l := newLease(t)
		holders.Go(func() {
			for range BlockSize + 1 {
				leased, err := l.Address()
				if _, duplicate := seen.LoadOrStore(leased, true); err != nil || duplicate {
					t.Errorf("got %q and the error %v, want a new address", leased, err)
					return
				}
				listener, err := net.Listen("tcp", leased)
				if err != nil {
					t.Errorf("a leased port is not free: %v", err)
					return
				}
				listener.Close()
			}
		})
	}
	holders.Wait()
}

func TestBlockIsHeldUntilRelease(t *testing.T) {
	first, holder, other := Block(t), newLease(t), newLease(t)
	testutil.Must(t, holder.acquire(first, innerSize))
	if other.acquire(first, innerSize) == nil {
		t.Fatal("a block was leased twice")
	}
	holder.Release()
	testutil.Must(t, other.acquire(first, innerSize))
}

func TestBlockIsHeldUntilItsProcessDies(t *testing.T) {
	first, l := Block(t), newLease(t)
	holder := exec.Command(os.Args[0])
	holder.Env = append(os.Environ(), fmt.Sprintf("%s=%d", holdBlock, first))
	in, err := holder.StdinPipe()
	testutil.Must(t, err)
	defer in.Close()
	out, err := holder.StdoutPipe()
	testutil.Must(t, err)
	testutil.Must(t, holder.Start())
	var held bool
	if _, err := fmt.Fscan(out, &held); !held {
		t.Fatalf("the child did not lease the block (read error: %v)", err)
	}
	if l.acquire(first, innerSize) == nil {
		t.Fatal("the block of another process was leased")
	}
	testutil.Must(t, holder.Process.Kill())
	_ = holder.Wait() // The error only reports the kill.
	testutil.Must(t, l.acquire(first, innerSize))
}

func TestBlockWithABoundPortIsNotLeased(t *testing.T) {
	first, l := Block(t), newLease(t)
	for port := first; port < first+innerSize; port++ {
		server, err := net.Listen("tcp", address(port))
		testutil.Must(t, err)
		if l.acquire(first, innerSize) == nil {
			t.Errorf("the block was leased although port %d is in use", port)
		}
		server.Close()
	}
	testutil.Must(t, l.acquire(first, innerSize))
}

func TestLeaseFailsIfEveryBlockHasAnExcludedPort(t *testing.T) {
	l := newLease(t)
	for i := range blockCount {
		l.Exclude = append(l.Exclude, address(firstPort+i*stride+i%stride))
	}
	const want = "between 10000 and 15999"
	if got, err := l.Address(); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %q and the error %v, want an error with %q", got, err, want)
	}
}
