package vitals

import (
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"odradek/broker/base/testutil"
	"odradek/broker/env/memenv"
	"odradek/broker/env/room"
)

func TestOnlyLastingDelaysMakeAPeerSlow(t *testing.T) {
	const ms = time.Millisecond
	roundTrips := map[rune]time.Duration{'.': ms, 'f': 200 * ms, 's': 500 * ms} // x is no response
	for name, c := range map[string]struct {
		ticks             string
		usual             time.Duration
		slow, unreachable bool
	}{
		"slow":                {strings.Repeat("s", 40), ms, true, false},
		"flapping":            {strings.Repeat("xxxx.....", 5), ms, true, false},
		"silent":              {"..xxxxxx", ms, false, true},
		"replaced connection": {"..xxxxx", ms, false, false},
		"all peers slow":      {strings.Repeat("s", 40), 200 * ms, false, false},
		"another continent":   {strings.Repeat("f", 40), ms, false, false},
		"load peak":           {strings.Repeat("s", 25), ms, false, false},
		"occasional delays":   {strings.Repeat("s....", 20), ms, false, false},
		"after an outage":     {strings.Repeat("x", 50) + ".", ms, false, false},
		"recovered":           {strings.Repeat("s", 40) + ".........", ms, false, false},
	} {
		var l history
		for _, tick := range c.ticks {
			if l.pinged = true; tick != 'x' {
				l.responded(roundTrips[tick])
			}
			l.tick(c.usual)
		}
		if l.slow != c.slow || l.unreachable() != c.unreachable {
			t.Errorf("%s: got slow %t and unreachable %t, want %t and %t", name, l.slow, l.unreachable(), c.slow, c.unreachable)
		}
	}
}

func TestLongSyncIsNoStallWhileTheDiskCompletesOthers(t *testing.T) {
	for blocked, want := range map[string]int{"data/": 2 + patienceTicks, "data/segment": 1 + callTicksMax} {
		synctest.Test(t, func(t *testing.T) {
			files, release := memenv.NewDisk(), make(chan struct{})
			testutil.Must(t, files.MkdirAll("data"))
			_, err := files.Lock("data/.lock")
			testutil.Must(t, err)
			d := &disk{dir: "data", reserve: room.NewReserve(files, "data", 0)}
			segment, err := room.NewDisk(files, d.reserve).Open("data/segment", os.O_CREATE)
			testutil.Must(t, err)
			files.SetHook(func(op memenv.Op) error {
				if op.Kind == memenv.OpSync && strings.HasPrefix(op.Name, blocked) {
					<-release
				}
				return nil
			})
			cfg := &Config{Disk: files, AwaitsDisk: func(string) bool { return true }}
			stalled := func() bool { synctest.Wait(); return d.tick(cfg) >= diskDelaysWork }
			stalled()
			go segment.Sync()
			ticks := 1
			for !stalled() && ticks < 100 {
				ticks++
			}
			close(release)
			if still := stalled(); ticks != want || still {
				t.Errorf("with %s blocked: stalled after %d ticks, want %d; still stalled after the release: %t", blocked, ticks, want, still)
			}
		})
	}
}
