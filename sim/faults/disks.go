package faults

import (
	"slices"
	"strings"
	"time"

	"odradek/chaos"
	"odradek/sim/clock"
	"odradek/sim/disksim"
	"odradek/sim/guest"
	"odradek/sim/host"
)

// disks holds the state of the brokers' disks.
type disks struct {
	images          map[*host.Node]*disksim.Disk // images to roll disks back to
	backups         map[*host.Node]*disksim.Disk // each node's latest backup
	foreign         map[*host.Node]bool          // nodes that have another node's disk
	swapped         *chaos.Act                   // the swap that is in effect
	failuresAtStart map[*host.Node]uint64        // resourceFailures when the node's process started
	addedFullDir    map[*host.Node]bool          // addsFullDir at that time
	made            int                          // number of disks created after the initial ones
	oldIndexes      []oldIndex                   // added by CopyOverBackup
	planted         []planted                    // foreign files
	damaged         map[int]string               // by node number: the log that is currently failing
}

func newDisks() disks {
	return disks{
		images: map[*host.Node]*disksim.Disk{}, backups: map[*host.Node]*disksim.Disk{},
		foreign: map[*host.Node]bool{}, failuresAtStart: map[*host.Node]uint64{}, addedFullDir: map[*host.Node]bool{}, damaged: map[int]string{},
	}
}

// SetDisks implements chaos.Disks.
func (t *Target) SetDisks(chaos.Act) error {
	for i, n := range t.Brokers {
		n.Disk().SetFaults(t.diskFaults(i + 1))
	}
	return nil
}

// SetDiskSpeed implements chaos.DiskSpeed.
func (t *Target) SetDiskSpeed(act chaos.Act) error { return t.SetDisks(act) }

// SetSyncDelays implements chaos.SyncDelays.
func (t *Target) SetSyncDelays(act chaos.Act) error { return t.SetDisks(act) }

// SetTopicDelays implements chaos.TopicDelays.
func (t *Target) SetTopicDelays(act chaos.Act) error { return t.SetDisks(act) }

// FillDisks implements chaos.Disks.
func (t *Target) FillDisks(act chaos.Act) error {
	t.watchFull(act)
	return t.SetDisks(act)
}

// diskFaults combines all active faults on a node's disk.
func (t *Target) diskFaults(number int) disksim.Faults {
	disk := t.node(number).Disk()
	faults := disksim.Faults{Slow: 1, RotSuffixes: []string{".log", ".snap", "/stable", "partition.metadata"}, Capacity: disk.Faults().Capacity}
	if log := t.disks.damaged[number]; log != "" {
		faults.Gone = append(faults.Gone, log)
	}
	full := false
	for f := range t.active.On(number) {
		p := f.Params
		switch f.Kind {
		case chaos.SlowDisk:
			faults.Slow = max(faults.Slow, int(p.Factor))
		case chaos.StallDisk:
			faults.StallUntil, faults.StallAll = max(faults.StallUntil, clock.Time(f.End())), true
		case chaos.SlowSync:
			faults.SyncDelay = max(faults.SyncDelay, p.Delay.Mean.D())
		case chaos.SlowTopic:
			if faults.TopicDelays == nil {
				faults.TopicDelays = map[string]time.Duration{}
			}
			faults.TopicDelays[p.Topic] = max(faults.TopicDelays[p.Topic], p.Delay.Mean.D())
		case chaos.HungDisk:
			faults.Hung = true
		case chaos.DiskError:
			which := map[string]*uint32{"read": &faults.ReadErrorPPM, "write": &faults.WriteErrorPPM, "sync": &faults.SyncErrorPPM}[p.Op]
			*which = max(*which, ppm(p.Share))
		case chaos.FailedDir:
			faults.Gone = append(faults.Gone, t.Dirs[p.Dir-1])
		case chaos.CloggedDir:
			faults.Clogged = append(faults.Clogged, disksim.Clogged{Dir: t.Dirs[p.Dir-1], Suffix: ".log", Until: clock.Time(f.End())})
		case chaos.BitRot:
			faults.RotPPM = max(faults.RotPPM, ppm(p.Share))
		case chaos.Misdirected:
			faults.MisdirectPPM = max(faults.MisdirectPPM, ppm(p.Share))
		case chaos.FullDisk:
			if full = true; faults.Capacity == 0 {
				faults.Capacity = disk.Used() + p.Bytes + 1
			}
		}
	}
	if !full {
		faults.Capacity = 0
	}
	return faults
}

// ppm converts a fraction to parts per million. The result is at least 1.
func ppm(share float64) uint32 { return max(1, uint32(share*1e6)) }

// MendDisks implements chaos.Disks. It also restarts a node with several log directories if its
// disk has failed, or had no space to format a new directory, because the node may have taken a
// directory offline and would keep running without it.
func (t *Target) MendDisks(act chaos.Act) error {
	if len(t.Dirs) == 1 {
		return t.SetDisks(act)
	}
	act.Nodes = slices.DeleteFunc(slices.Clone(act.Nodes), func(number int) bool {
		n := t.node(number)
		return !t.Excused(n) && !n.Disk().Damaged() && !t.disks.addedFullDir[n]
	})
	return t.MendDirectory(act)
}

// addsFullDir reports whether a node that starts has to format a new log directory on a full disk.
func (t *Target) addsFullDir(n *host.Node) bool {
	return n.Disk().Faults().Capacity > 0 && slices.ContainsFunc(t.layout.LogDirs(t.number(n), nil), func(dir string) bool {
		_, err := n.Disk().Stat(dir + "/meta.properties")
		return err != nil
	})
}

// MendDirectory implements chaos.Disks.
func (t *Target) MendDirectory(act chaos.Act) error {
	if err := t.SetDisks(act); err != nil {
		return err
	}
	if err := t.Kill(act); err != nil {
		return err
	}
	return t.start(slices.DeleteFunc(slices.Clone(act.Nodes), func(number int) bool { return t.heldDown(t.node(number), noFault) })...)
}

// FailLog implements chaos.Disks.
func (t *Target) FailLog(act chaos.Act) error {
	for _, number := range act.Nodes {
		disk := t.node(number).Disk()
		t.disks.damaged[number] = t.largestLog(disk, firstSegmentBytes(disk))
	}
	return t.SetDisks(act)
}

// MendLog implements chaos.Disks. The replica must recover without a restart.
func (t *Target) MendLog(act chaos.Act) error {
	for _, number := range act.Nodes {
		delete(t.disks.damaged, number)
	}
	return t.SetDisks(act)
}

// putDisk replaces the disk of a node that is not running, and returns the old disk.
func (t *Target) putDisk(n *host.Node, d *disksim.Disk) *disksim.Disk {
	old := n.SwapDisk(d)
	d.SetFaults(t.diskFaults(t.number(n)))
	return old
}

// Wipe implements chaos.Disks. A node that currently has another node's disk is killed, but that
// disk is not wiped.
func (t *Target) Wipe(act chaos.Act) error {
	return t.each(act, func(n *host.Node) {
		n.Crash()
		if t.disks.foreign[n] {
			return
		}
		delete(t.disks.images, n) // a rollback must not bring back the replaced disk
		t.putDisk(n, disksim.New(t.diskGenerator(), n.Disk().Params()))
	})
}

// TakeImage implements chaos.Disks. It skips a node that currently has another node's disk.
func (t *Target) TakeImage(act chaos.Act) error {
	return t.each(act, func(n *host.Node) {
		if !t.disks.foreign[n] {
			t.disks.images[n] = n.Disk().Image(t.diskGenerator())
		}
	})
}

// RollBack implements chaos.Disks. Without an image of the node's current disk, it only restarts
// the machine.
func (t *Target) RollBack(act chaos.Act) error {
	for _, number := range act.Nodes {
		n := t.node(number)
		delete(t.restart, n) // The node must not start before it has the image.
		t.cutPower(n)
		if image := t.disks.images[n]; image != nil && !t.disks.foreign[n] {
			t.putDisk(n, image)
		}
		delete(t.disks.images, n)
		if t.heldDown(n, noFault) {
			continue
		}
		if err := n.Start(); err != nil {
			return err
		}
	}
	return nil
}

// Swap implements chaos.Disks. It kills the processes without swapping their disks in two cases: if
// another swap is in effect, and if one of the disks is blank, because a node may legitimately
// adopt a blank disk.
func (t *Target) Swap(act chaos.Act) error {
	if err := t.Kill(act); err != nil {
		return err
	}
	if t.disks.swapped != nil || slices.ContainsFunc(act.Nodes, func(number int) bool { return !hasIdentity(t.node(number)) }) {
		return nil
	}
	t.exchange(act)
	t.disks.swapped = &act
	for _, number := range act.Nodes {
		n := t.node(number)
		t.disks.foreign[n] = true
		if err := n.Start(); err != nil {
			return err
		}
	}
	return nil
}

// SwapBack implements chaos.Disks.
func (t *Target) SwapBack(act chaos.Act) error {
	if swapped := t.disks.swapped; swapped != nil && swapped.Index == act.Index {
		t.each(*swapped, func(n *host.Node) { delete(t.restart, n) })
		if err := t.Kill(*swapped); err != nil { // they may have exited already
			return err
		}
		t.exchange(*swapped)
		t.disks.foreign, t.disks.swapped = map[*host.Node]bool{}, nil
	}
	return t.Start(act)
}

func (t *Target) exchange(act chaos.Act) {
	a, b := t.node(act.Nodes[0]), t.node(act.Nodes[1])
	t.putDisk(b, t.putDisk(a, b.Disk()))
}

// Foreign implements check.Faults.
func (t *Target) Foreign(n *host.Node) bool { return t.disks.foreign[n] }

// hasIdentity reports whether a node's disk records which node it belongs to.
func hasIdentity(n *host.Node) bool {
	_, err := n.Disk().Stat(strings.TrimPrefix(guest.DataDir, "/") + "/meta.properties")
	return err == nil
}
