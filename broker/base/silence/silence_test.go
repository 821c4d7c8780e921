package silence

import (
	"errors"
	"io"
	"net"
	"os"
	"testing"
	"testing/synctest"
	"time"
)

func TestOnlySilenceDuringARequestFailsAConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		near, far := net.Pipe()
		defer near.Close()
		c := &Conn{Conn: near}
		c.Expect(time.Second)
		c.Idle()
		time.Sleep(time.Hour)

		const steps = 5
		go func() {
			for range steps {
				time.Sleep(900 * time.Millisecond)
				io.CopyN(io.Discard, far, pieceBytes)
			}
			for range steps {
				time.Sleep(900 * time.Millisecond)
				far.Write([]byte{1})
			}
		}()
		c.Expect(time.Second)
		if _, err := c.Write(make([]byte, steps*pieceBytes)); err != nil {
			t.Errorf("a slow request failed: %v", err)
		}
		if n, err := io.Copy(io.Discard, c); n != steps || !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("read %d bytes and then %v, want %d and a timeout", n, err, steps)
		}
	})
}

func TestProgressRestartsOnlyAFutureDeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		near, far := net.Pipe()
		defer near.Close()
		c := SlideDeadlines(near)
		const steps = 5
		go func() {
			for range steps {
				time.Sleep(900 * time.Millisecond)
				far.Write([]byte{1})
			}
			io.Copy(io.Discard, far)
		}()
		c.SetReadDeadline(time.Now().Add(time.Second))
		if n, err := io.Copy(io.Discard, c); n != steps || !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("read %d bytes and then %v, want %d and a timeout", n, err, steps)
		}
		interruptedAt := time.Now()
		c.SetReadDeadline(interruptedAt)
		c.Write(make([]byte, pieceBytes))
		if _, err := c.Read(make([]byte, 1)); err == nil || time.Since(interruptedAt) > 0 {
			t.Errorf("an interrupted read returned %v after %v, want an immediate timeout", err, time.Since(interruptedAt))
		}
	})
}
