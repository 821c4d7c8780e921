package datadir

import (
	"errors"
	"fmt"
	"testing"
	"uuid"

	"odradek/broker/env"
	"odradek/broker/env/memenv"
	"odradek/broker/metadata"
)

func TestIdentityRejectsOtherNodeOrCluster(t *testing.T) {
	disk := memenv.NewDisk()
	id, err := OpenIdentity(disk, ".", 1, "")
	if err != nil {
		t.Fatal(err)
	}
	if err := id.Join("cluster", false); err != nil {
		t.Fatal(err)
	}
	again, err := OpenIdentity(disk.PowerLoss(memenv.Loss{}), ".", 1, "cluster")
	if err != nil || again.DirectoryID != id.DirectoryID || again.Cluster() != "cluster" {
		t.Fatalf("identity after a power failure = %+v, %v; want the same directory and cluster IDs", again, err)
	}
	disk = again.disk.(*memenv.Disk)
	if _, err := OpenIdentity(disk, ".", 2, ""); !errors.Is(err, ErrWrongDisk) {
		t.Errorf("another node's disk: got %v, want ErrWrongDisk", err)
	}
	if _, err := OpenIdentity(disk, ".", 1, "other"); !errors.Is(err, ErrWrongDisk) {
		t.Errorf("another cluster's disk: got %v, want ErrWrongDisk", err)
	}
	if err := again.Join("other", false); !errors.Is(err, ErrWrongDisk) {
		t.Errorf("joining another cluster: got %v, want ErrWrongDisk", err)
	}
}

// identityOn returns an identity for the root directory of a disk.
func identityOn(disk env.Disk) *Identity {
	return &Identity{disk: disk, File: metaPropertiesName, DirectoryID: directory}
}

// dataDirs returns data directories with the given IDs. Each path includes the ID's first byte.
func dataDirs(ids ...metadata.UUID) []Dir {
	dirs := make([]Dir, len(ids))
	for i, id := range ids {
		dirs[i] = Dir{Path: fmt.Sprintf("d%x", id[0]), ID: id, identity: &Identity{DirectoryID: id}}
	}
	return dirs
}

// A node that restarts without one of its data directories may lack records, even after a clean
// shutdown. Its claim becomes valid again when the directory returns, unless it has registered
// without it.
func TestBrokerStateWithMissingDirectory(t *testing.T) {
	both, more, other := []metadata.UUID{{1}, {2}}, []metadata.UUID{{1}, {2}, {9}}, []metadata.UUID{{1}, {3}}
	stop := func(t *testing.T, s *State) {
		if err := s.StoppedCleanly(); err != nil {
			t.Fatal(err)
		}
	}
	kill := func(*testing.T, *State) {}
	register := func(t *testing.T, s *State) {
		if err := s.Registered(8); err != nil {
			t.Fatal(err)
		}
	}
	type process struct {
		has       []metadata.UUID
		epoch     int64 // the epoch that it should claim
		finish    func(*testing.T, *State)
		powerLoss bool // the power fails afterwards
	}
	for name, processes := range map[string][]process{
		"all present":                {{both, -1, register, false}, {both, 8, kill, false}},
		"one added":                  {{both, -1, register, false}, {more, 8, kill, false}},
		"another":                    {{both, -1, register, false}, {other, -1, kill, false}},
		"one missing":                {{both, -1, register, false}, {both[:1], -1, kill, false}},
		"missing, then back":         {{both, -1, register, false}, {both[:1], -1, kill, false}, {both, 8, kill, false}},
		"back after a clean stop":    {{both, -1, register, false}, {both[:1], -1, stop, false}, {both, 8, kill, false}},
		"back after a power failure": {{both, -1, register, false}, {both[:1], -1, kill, true}, {both, -1, kill, false}},
		"back after a clean stop without it and a power failure": {{both, -1, register, false}, {both[:1], -1, stop, true}, {both, -1, kill, false}},
		"back, both stops were clean":                            {{both, -1, register, false}, {both, 8, stop, false}, {both[:1], -1, stop, true}, {both, 8, kill, false}},
		"registered without":                                     {{both, -1, register, false}, {both[:1], -1, register, false}, {both[:1], 8, kill, false}, {both, 8, kill, false}},
	} {
		t.Run(name, func(t *testing.T) {
			disk := memenv.NewDisk()
			for i, l := range processes {
				s, err := OpenState(identityOn(disk), uuid.New(), dataDirs(l.has...))
				if err != nil {
					t.Fatal(err)
				}
				if epoch, _ := s.Claims(); epoch != l.epoch {
					t.Fatalf("process %d claims epoch %d, want %d", i, epoch, l.epoch)
				}
				if l.finish(t, s); l.powerLoss {
					disk = disk.PowerLoss(memenv.Loss{})
				} else {
					disk = disk.Kill()
				}
			}
		})
	}
}

func TestBrokerStateTracksMissingAndReturnedDirectories(t *testing.T) {
	disk := memenv.NewDisk()
	start := func(register bool, ids ...metadata.UUID) string {
		t.Helper()
		s, err := OpenState(identityOn(disk), uuid.New(), dataDirs(ids...))
		if err != nil {
			t.Fatal(err)
		}
		seen := ""
		for _, d := range s.Seen {
			seen += fmt.Sprintf(" %s:%t", d.Path, d.Away)
		}
		if register {
			if err := s.Registered(1); err != nil {
				t.Fatal(err)
			}
		}
		return seen
	}
	a, b := metadata.UUID{0xa}, metadata.UUID{0xb}
	for i, step := range []struct {
		register bool
		ids      []metadata.UUID
		want     string
	}{
		{true, []metadata.UUID{a, b}, " da:false db:false"},
		{true, []metadata.UUID{a}, " da:false db:true"},
		{true, []metadata.UUID{a}, " da:false db:true"},
		{false, []metadata.UUID{b, a}, " da:false db:true"}, // back, and possibly outdated
		{true, []metadata.UUID{a, b}, " da:false db:true"},
		{true, []metadata.UUID{a, b}, " da:false db:false"},
	} {
		if got := start(step.register, step.ids...); got != step.want {
			t.Errorf("start %d: seen directories =%s, want%s", i, got, step.want)
		}
	}
	// A directory whose meta.properties was deleted is still the same directory.
	if err := errors.Join(disk.MkdirAll("dc/t-0"), env.WriteFileAtomic(disk, "dc/t-0/partition.metadata", nil)); err != nil {
		t.Fatal(err)
	}
	start(true, a, b, metadata.UUID{0xc})
	again := dataDirs(a, b, metadata.UUID{0xc, 1})
	again[2].identity.fresh = true
	s, err := OpenState(identityOn(disk), uuid.New(), again)
	if err != nil || len(s.Seen) != 3 {
		t.Errorf("seen directories = %+v, %v; want 3", s.Seen, err)
	}
	// Release 0.1.0 kept no list, so a directory that was absent from its last registration may
	// be outdated too.
	old := `{"version":1,"broker_epoch":1,"incarnations":[],"boot_id":"boot-1","clean":true,"directories":["0a000000-0000-0000-0000-000000000000"]}`
	disk = diskWithFile(t, StateName, old)
	if got := start(false, a, b); got != " da:false db:true" {
		t.Errorf("seen directories after an upgrade =%s, want db marked as away", got)
	}
}

// A node whose meta.properties was deleted keeps its identity, if the metadata log exists and
// broker.state has the directory ID.
func TestDeletedMetaPropertiesIsRestored(t *testing.T) {
	old := `{"version":1,"broker_epoch":1,"incarnations":[],"boot_id":"","clean":true,"directories":["01020300-0000-0000-0000-0000000000ff"]}`
	for name, c := range map[string]struct {
		quorum, state bool
		first         string // literal content of broker.state
		want          error
		same          bool
	}{
		"quorum and state":             {quorum: true, state: true, same: true},
		"state from the first release": {quorum: true, first: old, same: true},
		"quorum only":                  {quorum: true, want: ErrWrongDisk},
		"unreadable state":             {quorum: true, first: "?", want: ErrWrongDisk},
		"state only":                   {state: true},
		"nothing":                      {},
	} {
		disk := memenv.NewDisk()
		if c.quorum {
			if err := errors.Join(disk.MkdirAll("__cluster_metadata/log"), env.WriteFileAtomic(disk, "__cluster_metadata/log/1", nil)); err != nil {
				t.Fatal(err)
			}
		}
		if c.state {
			if _, err := OpenState(identityOn(disk), uuid.New(), nil); err != nil {
				t.Fatal(err)
			}
		}
		if c.first != "" {
			if err := env.WriteFileAtomic(disk, StateName, []byte(c.first)); err != nil {
				t.Fatal(err)
			}
		}
		id, err := OpenIdentity(disk, ".", 1, "")
		if !errors.Is(err, c.want) || err == nil && (id.DirectoryID == directory) != c.same {
			t.Errorf("%s: OpenIdentity = %+v, %v; want error %v, same directory ID: %t", name, id, err, c.want, c.same)
		}
	}
}

func TestBrokerStateKeepsEpochOnlyIfLogsAreIntact(t *testing.T) {
	open := func(disk *memenv.Disk) *State {
		s, err := OpenState(identityOn(disk), uuid.New(), dataDirs(directory))
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
	for name, c := range map[string]struct {
		stop  func(*memenv.Disk, *State) *memenv.Disk
		epoch int64
		known int
	}{
		"killed":     {func(d *memenv.Disk, _ *State) *memenv.Disk { return d.Kill() }, 7, 2},
		"power lost": {func(d *memenv.Disk, _ *State) *memenv.Disk { return d.PowerLoss(memenv.Loss{}) }, -1, 1},
		"remounted":  {func(d *memenv.Disk, _ *State) *memenv.Disk { return d.Remount(memenv.Loss{}) }, -1, 1},
		"closed, remounted": {func(d *memenv.Disk, s *State) *memenv.Disk {
			s.StoppedCleanly()
			return d.Remount(memenv.Loss{})
		}, 7, 2},
		"closed, power lost": {func(d *memenv.Disk, s *State) *memenv.Disk {
			s.StoppedCleanly()
			return d.PowerLoss(memenv.Loss{})
		}, 7, 2},
		"killed twice": {func(d *memenv.Disk, _ *State) *memenv.Disk {
			d = d.Kill()
			open(d)
			return d.Kill()
		}, 7, 3},
		"closed, then power lost while starting": {func(d *memenv.Disk, s *State) *memenv.Disk {
			s.StoppedCleanly()
			d = d.Kill()
			open(d)
			return d.PowerLoss(memenv.Loss{})
		}, -1, 1},
	} {
		disk := memenv.NewDisk()
		s := open(disk)
		if err := s.Registered(7); err != nil {
			t.Fatal(err)
		}
		next := open(c.stop(disk, s))
		if next.BrokerEpoch != c.epoch || len(next.Incarnations) != c.known || next.Clean {
			t.Errorf("%s: state = %+v, want epoch %d and %d incarnations", name, next, c.epoch, c.known)
		}
	}
}
