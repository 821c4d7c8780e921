package unread

import (
	"slices"
	"testing"
	"testing/synctest"
)

func TestStalestConnectionOfLargestUserIsClosed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const mib = 1 << 20
		table, closed := NewTable(3*mib), make(chan string, 10)
		hold := func(name, user string, bytes int, want ...string) *Holder {
			t.Helper()
			h := &Holder{Close: func() { closed <- name }}
			table.Hold(h, user, bytes, bytes)
			synctest.Wait()
			var got []string
			for len(closed) > 0 {
				got = append(got, <-closed)
			}
			if !slices.Equal(got, want) {
				t.Fatalf("%s: closed %q, want %q", name, got, want)
			}
			return h
		}
		hold("oldest", "ann", mib)
		hold("above the limit", "admin", 100*mib)
		slow := hold("slow", "eve", mib)
		hold("stalled", "eve", mib)
		finished := hold("finished", "eve", mib)
		hold("second", "ann", mib)
		hold("ordinary", "eve", OrdinaryBytesMax)
		if !table.Backlogged("eve") || table.Backlogged("bob") {
			t.Error("want a backlog for eve, and none for bob, who holds nothing")
		}
		table.Progress(slow, mib)
		hold("excess", "eve", mib, "stalled")
		table.Progress(finished, 0)
		hold("replacement", "eve", mib)
		hold("excess of another user", "bob", mib)
		hold("excess of another user", "bob", mib, "slow")
	})
}
