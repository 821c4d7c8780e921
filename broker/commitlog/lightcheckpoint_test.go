package commitlog

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"testing"

	"odradek/broker/base/invariant/strict"
	"odradek/broker/env"
	"odradek/broker/env/memenv"
)

// lightCheckpointOf makes a checkpoint that is light if it can be.
func lightCheckpointOf(l *Log) error {
	_, err := l.checkpointActive(math.MaxInt64)
	return err
}

// lightLog returns a log with a light checkpoint after 60 rounds, and one more round.
func lightLog(t *testing.T, afterFull bool) (*Log, *memenv.Disk) {
	l, disk := newLog(t, func(c *Config) { c.IndexIntervalBytes, c.ProducerIDExpirationMs = 1000, 1<<60 })
	appendRounds(t, l, 10, 8000)
	if afterFull {
		must(t, fullCheckpoint(l))
	}
	appendRounds(t, l, 50, 8000)
	l.lightsLeft = 1
	if must(t, lightCheckpointOf(l)); l.active().lightSize == 0 {
		t.Fatal("the checkpoint is not light")
	}
	appendRounds(t, l, 1, 8000)
	return l, disk
}

func TestMostCheckpointsSyncOnlyTheRecords(t *testing.T) {
	l, disk := checkpointedLog(t, 10, 600)
	for i := range 2 * (lightsPerFull + 1) {
		appendRounds(t, l, 1, 600)
		syncs := countSyncs(disk, func() { must(t, lightCheckpointOf(l)) })
		// A new leader epoch, in every fifth round, costs a sync of the directory.
		if light := i%(lightsPerFull+1) < lightsPerFull; light != (syncs <= 2) || light == (l.syncer.recovery.offset == l.EndOffset()) {
			t.Fatalf("checkpoint %d made %d syncs and left the recovery point at %d of %d", i, syncs, l.syncer.recovery.offset, l.EndOffset())
		}
	}
}

func TestRecoverySkipsToALightCheckpoint(t *testing.T) {
	for _, afterFull := range []bool{false, true} {
		for _, rolled := range []bool{false, true} {
			t.Run(fmt.Sprintf("after full %t, rolled %t", afterFull, rolled), func(t *testing.T) {
				l, disk := lightLog(t, afterFull)
				if rolled {
					l.syncer.spawn = func(func()) {}
					must(t, l.roll())
				}
				checkDerivedState(t, "with the assertions", openLog(t, crashCopy(t, disk), l.configuration()))

				strict.Disable(t) // the assertions read the log
				disk = disk.Kill()
				if n := bytesRead(disk, func() { l = openLog(t, disk, l.configuration()) }); n > int(l.Size()/4) {
					t.Errorf("the recovery read %d of %d bytes", n, l.Size())
				}
				if n := bytesRead(disk, func() { _, err := l.AbortedTransactions(0, 2); must(t, err) }); n > int(l.Size()/4) {
					t.Errorf("a committed read needed %d of %d bytes", n, l.Size())
				}
				if left, _ := exists(disk, l.path(lightFile)); left || scrubAll(t, l) > 0 {
					t.Errorf("the checkpoint's file remains (%t), or the scrub rebuilt an index", left)
				}
			})
		}
	}
}

func TestDamagedLightCheckpointChangesNoResult(t *testing.T) {
	l, disk := checkpointedLog(t, 10, 600)
	must(t, lightCheckpointOf(l))
	content, err := env.ReadFile(disk, l.path(lightFile), 1<<20)
	must(t, err)
	for at := 0; at < len(content); at += 37 {
		for _, damaged := range [][]byte{content[:at], append(append(bytes.Clone(content[:at]), ^content[at]), content[at+1:]...)} {
			after := crashCopy(t, disk)
			must(t, env.WriteFileAtomic(after, l.path(lightFile), damaged))
			checkDerivedState(t, fmt.Sprint("byte ", at), openLog(t, after, l.configuration()))
		}
	}
}

func TestDamageBeforeALightCheckpointIsNotServed(t *testing.T) {
	l, disk := lightLog(t, false)
	flipBit(t, disk, 0, 8*20_000)
	l = openLog(t, disk.Kill(), l.configuration())
	if _, err := l.Read(4, ReadLimits{MaxBytes: 1 << 20, EndOffset: 122}); !errors.Is(err, ErrDamaged) || l.EndOffset() != 122 {
		t.Errorf("got error %v from a log that ends at %d, want ErrDamaged and all 122 offsets", err, l.EndOffset())
	}
}

// A follower may fetch the same batches again after a truncation. They are not durable then.
func TestTruncationRevokesALightCheckpoint(t *testing.T) {
	for seed := range uint64(40) {
		l, disk := checkpointedLog(t, 4, 6000)
		must(t, lightCheckpointOf(l))
		must(t, l.Sync(l.EndOffset()))
		f, err := disk.Open(l.path(lightFile), 0)
		must(t, err)
		must(t, errors.Join(f.Sync(), f.Close(), disk.SyncDir(testDir)))
		written, again := readAll(t, l, 0, 1<<20), readAll(t, l, 10, 1<<20)
		must(t, l.TruncateTo(10))
		_, err = l.AppendFollower(again)
		must(t, err)
		l = openLog(t, disk.PowerLoss(memenv.Loss{Rand: seeded(seed)}), l.configuration())
		if !bytes.HasPrefix(written, readAll(t, l, 0, 1<<20)) {
			t.Fatalf("seed %d: the log has other bytes than were written", seed)
		}
	}
}

func TestAnotherLogsLightCheckpointIsIgnored(t *testing.T) {
	other, disk := checkpointedLog(t, 10, 600)
	must(t, lightCheckpointOf(other))
	content, err := env.ReadFile(disk, other.path(lightFile), 1<<20)
	must(t, err)
	l, disk := checkpointedLog(t, 10, 700)
	must(t, l.writeAtomic(lightFile, content))
	if l = openLog(t, disk.Kill(), l.configuration()); l.EndOffset() != 28 {
		t.Errorf("the log ends at %d, want 28", l.EndOffset())
	}
	checkDerivedState(t, "after the recovery", l)
}

func FuzzDecodeLight(f *testing.F) {
	f.Add((&lightCheckpoint{lightHeader: lightHeader{Offset: 9, Position: 5000}, owner: []byte("t-0"), offsets: []byte{0, 0, 0, 1, 0, 0, 0, 70}}).encode())
	f.Fuzz(func(t *testing.T, content []byte) {
		c, ok := decodeLight(content)
		if !ok {
			return
		}
		_, _ = c.index()
		if again, ok := decodeLight(c.encode()); !ok || !bytes.Equal(again.encode(), c.encode()) {
			t.Errorf("%x does not survive being encoded again", content)
		}
	})
}
