package room_test

import (
	"errors"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"odradek/broker/env"
	"odradek/broker/env/memenv"
	"odradek/broker/env/room"
)

// At the file limit, Open waits until other files are closed, and fails after a timeout.
func TestOpenWaitsForFileDescriptors(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		inner := memenv.NewDisk()
		if err := env.WriteFileAtomic(inner, "f", []byte("x")); err != nil {
			t.Fatal(err)
		}
		var atLimit atomic.Bool
		atLimit.Store(true)
		closeable := 3
		inner.SetHook(func(op memenv.Op) error {
			if op.Kind == memenv.OpOpen && atLimit.Load() {
				return env.ErrTooManyFiles
			}
			return nil
		})
		disk := room.NewDisk(inner)
		disk.OnTooManyFiles(slog.New(slog.DiscardHandler), func(n int) int {
			closed := min(closeable, 1, n)
			closeable -= closed
			if closed > 0 && closeable == 0 {
				atLimit.Store(false)
			}
			return closed
		})
		began := time.Now()
		f, err := disk.Open("f", 0)
		if err != nil || time.Since(began) > 0 {
			t.Fatalf("Open with evictable files: %v after %v, want immediate success", err, time.Since(began))
		}
		f.Close()
		atLimit.Store(true)
		if _, err := disk.Open("f", 0); !errors.Is(err, env.ErrTooManyFiles) || !env.Passes(err) || time.Since(began) < 10*time.Second {
			t.Errorf("Open with nothing to evict: %v after %v, want ErrTooManyFiles after 10s", err, time.Since(began))
		}
		time.AfterFunc(time.Second, func() { atLimit.Store(false) })
		if f, err = disk.Open("f", 0); err != nil {
			t.Fatalf("Open while another file is closed a second later: %v, want success", err)
		}
		f.Close()
	})
}
