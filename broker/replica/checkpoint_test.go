package replica

import (
	"errors"
	"maps"
	"runtime"
	"slices"
	"testing"
	"time"

	"odradek/broker/env"
	"odradek/broker/env/memenv"
	"odradek/broker/metadata"
)

func TestCheckpointUsesKafkaFormat(t *testing.T) {
	offsets := map[partitionName]int64{{"a.topic", 3}: 12}
	const golden = "0\n2\na.topic 3 12\n#crc32 0 +310389719\n"
	if got := string(formatCheckpoint(offsets)); got != golden {
		t.Errorf("formatCheckpoint = %q, want %q", got, golden)
	}
	offsets[partitionName{"b", 0}] = 1 << 60
	back, err := parseCheckpoint(formatCheckpoint(offsets))
	if err != nil || !maps.Equal(back, offsets) {
		t.Errorf("parseCheckpoint = %v, %v; want %v", back, err, offsets)
	}
}

func TestMalformedCheckpointsAreRejected(t *testing.T) {
	for name, content := range map[string]string{
		"empty":           "",
		"other version":   "1\n0\n",
		"no count":        "0\n",
		"bad count":       "0\nx\n",
		"too few":         "0\n2\na 0 1\n",
		"too many":        "0\n0\na 0 1\n",
		"fields missing":  "0\n1\na 0\n",
		"bad partition":   "0\n1\na x 1\n",
		"negative offset": "0\n1\na 0 -1\n",
		"twice":           "0\n2\na 0 1\na 0 2\n",
	} {
		t.Run(name, func(t *testing.T) {
			if got, err := parseCheckpoint([]byte(content)); !errors.Is(err, errCheckpoint) {
				t.Errorf("parseCheckpoint = %v, %v; want errCheckpoint", got, err)
			}
		})
	}
}

func TestFlippedBitChangesNoCheckpointedOffset(t *testing.T) {
	offsets := map[partitionName]int64{{"a", 0}: 120, {"a", 1}: 7}
	content := formatCheckpoint(offsets)
	for bit := range 8 * len(content) {
		damaged := slices.Clone(content)
		damaged[bit/8] ^= 1 << (bit % 8)
		got, err := parseCheckpoint(damaged)
		for name, want := range offsets {
			if err == nil && got[name] != want {
				t.Errorf("%q has offset %d for %v, want %d or an error", damaged, got[name], name, want)
			}
		}
	}
}

func TestCheckpointsOfReleasesAreAccepted(t *testing.T) {
	want := map[partitionName]int64{{"a", 0}: 5}
	for name, content := range map[string]string{
		"before an upgrade":        "0\n1\na 0 5\n",
		"after a downgrade":        "0\n2\na 0 5\n#crc32 0 123\n",
		"with an unopened replica": "0\n2\n#crc32 0 123\na 0 5\n",
	} {
		if got, err := parseCheckpoint([]byte(content)); err != nil || !maps.Equal(got, want) {
			t.Errorf("%s: parseCheckpoint = %v, %v; want %v", name, got, err, want)
		}
	}
}

func FuzzCheckpoint(f *testing.F) {
	f.Add([]byte("0\n1\na 0 1\n"))
	f.Add(formatCheckpoint(map[partitionName]int64{{"a", 0}: 1}))
	f.Fuzz(func(t *testing.T, content []byte) {
		offsets, err := parseCheckpoint(content)
		if err != nil {
			return
		}
		back, err := parseCheckpoint(formatCheckpoint(offsets))
		if err != nil || !maps.Equal(back, offsets) {
			t.Errorf("round trip changed %v to %v, error %v", offsets, back, err)
		}
	})
}

// A damaged checkpoint loses only the high watermarks that it stored.
func TestNodeStartsWithDamagedCheckpoint(t *testing.T) {
	disk := memenv.NewDisk()
	if err := disk.MkdirAll("data"); err != nil {
		t.Fatal(err)
	}
	if err := env.WriteFileAtomic(disk, "data/"+checkpointFile, []byte("rubbish")); err != nil {
		t.Fatal(err)
	}
	m, err := NewManager(ManagerConfig{Disk: disk, Dirs: []LogDir{{Path: "data"}}})
	if err != nil {
		t.Fatal(err)
	}
	if err := m.Close(); err != nil {
		t.Fatal(err)
	}
}

// A partition takes its high watermark with its mutex held, possibly while the checkpoint is being
// written. The two must not deadlock.
func TestOpeningLogDuringCheckpointDoesNotDeadlock(t *testing.T) {
	disk := memenv.NewDisk()
	m, err := NewManager(ManagerConfig{Disk: disk, Dirs: []LogDir{{Path: "data"}}})
	if err != nil {
		t.Fatal(err)
	}
	p := m.addPartition(&metadata.Topic{Name: "t"}, 0)
	p.mu.Lock() // as if its log had just been opened
	done := make(chan error)
	go func() { done <- m.dirs[0].checkpoint.write(false) }()
	for len(m.dirs[0].checkpoint.writing) == 0 { // wait for the writer to start; it then blocks on p
		runtime.Gosched()
	}
	taken := make(chan struct{})
	go func() {
		m.dirs[0].checkpoint.take(partitionName{"t", 0})
		close(taken)
	}()
	select {
	case <-taken:
	case <-time.After(20 * time.Second):
		t.Error("deadlock between the partition and the checkpoint writer")
	}
	p.mu.Unlock()
	if err := <-done; err != nil {
		t.Fatal(err)
	}
	if err := m.Close(); err != nil {
		t.Fatal(err)
	}
}
