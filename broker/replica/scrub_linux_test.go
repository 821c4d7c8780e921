package replica

import (
	"bytes"
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"odradek/broker/commitlog"
	"odradek/broker/env/osenv"
	"odradek/broker/record"
)

// processCPU returns the user and system time that the process has used.
func processCPU(b *testing.B) time.Duration {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		b.Fatal(err)
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// sealedLog returns a log on the real disk with a sealed segment of about 64 MiB, in batches of one
// record with a value of the given size.
func sealedLog(b *testing.B, dir string, valueBytes int) *commitlog.Log {
	cfg := commitlog.DefaultConfig()
	cfg.SegmentBytes = 64 << 20
	log, err := commitlog.Open(osenv.New().Disk, dir, cfg, commitlog.Options{Go: func(f func()) { f() }})
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { log.Close() })
	one := batch(strings.Repeat("x", valueBytes), 1)
	for chunk := bytes.Repeat(one, 1<<20/len(one)); len(log.Segments()) < 2; {
		for at, offset := 0, log.EndOffset(); at < len(chunk); at, offset = at+len(one), offset+1 {
			record.Batch(chunk[at:]).SetBaseOffset(offset)
			record.Batch(chunk[at:]).SetPartitionLeaderEpoch(0)
		}
		if _, err := log.AppendFollower(chunk); err != nil {
			b.Fatal(err)
		}
	}
	return log
}

// BenchmarkScrubCPU reports the share of one core that the scrub uses at its default rate.
func BenchmarkScrubCPU(b *testing.B) {
	for _, valueBytes := range []int{16 << 10, 100} {
		b.Run(fmt.Sprintf("batch=%d", len(batch(strings.Repeat("x", valueBytes), 1))), func(b *testing.B) {
			log := sealedLog(b, b.TempDir()+"/t-0", valueBytes)
			m, err := NewManager(ManagerConfig{Disk: osenv.New().Disk, Dirs: []LogDir{{Path: b.TempDir()}}})
			if err != nil {
				b.Fatal(err)
			}
			defer m.Close()
			b.SetBytes(log.Segments()[0].Size)
			before := processCPU(b)
			for b.Loop() {
				if _, err := m.dirs[0].scrubber.scrubSegment(newPartition(identity{topic: "t"}), log, 0); err != nil {
					b.Fatal(err)
				}
			}
			b.ReportMetric(100*float64(processCPU(b)-before)/float64(b.Elapsed()), "%core")
		})
	}
}
