package faults

import (
	"fmt"
	"path"
	"strings"

	"odradek/chaos"
	"odradek/chaos/result"
	"odradek/sim/check"
	"odradek/sim/disksim"
	"odradek/sim/host"
)

// planted is a file that a fault has put into a log directory. The broker does not own it, and must
// not delete it.
type planted struct {
	disk *disksim.Disk
	name string // relative to dir: DIRECTORY/FILE or FILE
	dir  string
	text string
}

// foreignText is the content of planted files.
const foreignText = "not the broker's own"

// foreignFiles are the files to plant: a directory and a file that are named like partitions, and
// the log of a topic that the cluster does not know.
var foreignFiles = []string{"backup-2024/notes.txt", "report-1", "unknown-7/partition.metadata", "unknown-7/00000000000000000000.log"}

// unknownOwner is the partition.metadata of the unknown topic.
const unknownOwner = "version: 0\ntopic_id: dW5rbm93biB0b3BpYyBpZA\n"

// onHealthyDisk modifies a node's disk with its faults turned off. It does nothing if the node has
// another node's disk.
func (t *Target) onHealthyDisk(n *host.Node, do func(d *disksim.Disk) error) {
	if t.disks.foreign[n] {
		return
	}
	d := n.Disk()
	d.SetFaults(disksim.Faults{Slow: 1})
	err := do(d)
	d.SetFaults(t.diskFaults(t.number(n)))
	if err != nil {
		t.Fail(fmt.Errorf("%s: %w", n.Name(), err))
	}
}

// writeSynced writes text to a file, if there is any, and syncs the file or directory.
func (t *Target) writeSynced(d *disksim.Disk, name string, flags disksim.OpenFlags, text string) error {
	f, err := d.Open(name, flags)
	if err != nil {
		return err
	}
	defer f.Close()
	if text != "" {
		if _, err := f.WriteAt([]byte(text), 0); err != nil {
			return err
		}
	}
	return f.BeginSync(t.Simulation.Now()).Complete()
}

func (t *Target) syncDir(d *disksim.Disk, dir string) error {
	return t.writeSynced(d, dir, disksim.OpenFlags{Directory: true}, "")
}

// PlantFiles implements chaos.Disks.
func (t *Target) PlantFiles(act chaos.Act) error { return t.each(act, t.plant) }

func (t *Target) plant(n *host.Node) {
	n.Crash()
	t.onHealthyDisk(n, func(d *disksim.Disk) error {
		for _, dir := range t.Dirs {
			if _, err := d.Stat(dir); err != nil {
				continue // the node never created it
			}
			for _, name := range foreignFiles {
				if err := t.plantFile(d, dir, name); err != nil {
					return err
				}
			}
			if err := t.occupyNames(d, dir); err != nil {
				return err
			}
			if err := t.syncDir(d, dir); err != nil {
				return err
			}
		}
		return nil
	})
}

// occupyNames creates, in a log directory, a subdirectory named after each partition that is not
// stored there. Its name then conflicts with any replica that moves there. Every second
// subdirectory is empty, and the broker may remove the empty ones.
func (t *Target) occupyNames(d *disksim.Disk, dir string) (err error) {
	for i, name := range t.View.PartitionNames() {
		if _, missing := d.Stat(path.Join(dir, name)); missing == nil {
			continue
		}
		if i%2 == 0 {
			err = d.Mkdir(path.Join(dir, name))
		} else {
			err = t.plantFile(d, dir, name+"/notes.txt")
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (t *Target) plantFile(d *disksim.Disk, dir, name string) error {
	file := path.Join(dir, name)
	if _, err := d.Stat(file); err == nil {
		return nil // planted by an earlier fault
	}
	folder := path.Dir(file)
	if _, err := d.Stat(folder); err != nil {
		if err := d.Mkdir(folder); err != nil {
			return err
		}
	}
	text := foreignText
	if path.Base(name) == "partition.metadata" {
		text = unknownOwner
	}
	if err := t.writeSynced(d, file, disksim.OpenFlags{Create: true}, text); err != nil {
		return err
	}
	t.disks.planted = append(t.disks.planted, planted{disk: d, dir: dir, name: name, text: text})
	return t.syncDir(d, folder)
}

// firstSegmentBytes returns a function that measures a log by the size of its first segment.
func firstSegmentBytes(d *disksim.Disk) func(log string) int64 {
	return func(log string) int64 {
		info, err := d.Stat(log + "/00000000000000000000.log")
		if err != nil {
			return 0
		}
		return info.Size
	}
}

// DeleteLog implements chaos.Disks.
func (t *Target) DeleteLog(act chaos.Act) error { return t.each(act, t.deleteLog) }

func (t *Target) deleteLog(n *host.Node) {
	n.Crash()
	t.onHealthyDisk(n, func(d *disksim.Disk) error {
		largest := t.largestLog(d, firstSegmentBytes(d))
		if largest == "" {
			return nil
		}
		files, err := d.List(largest)
		for _, file := range files {
			if err == nil {
				err = d.Remove(path.Join(largest, file.Name), false)
			}
		}
		if err == nil {
			err = d.Remove(largest, true)
		}
		if err != nil {
			return err
		}
		t.View.Vanished(t.number(n), path.Base(largest))
		return t.syncDir(d, path.Dir(largest))
	})
}

const (
	// awaySuffix is appended to the name of a log directory to simulate unmounting it. hiddenSuffix
	// is appended to a directory that the broker created at the mount point meanwhile, to simulate
	// that the remount hides it.
	awaySuffix   = ".away"
	hiddenSuffix = ".hidden"
)

// Unmount implements chaos.Disks.
func (t *Target) Unmount(act chaos.Act) error {
	dir := t.Dirs[act.Fault.Params.Dir-1]
	return t.remountDir(act, func(d *disksim.Disk) error {
		_, missing := d.Stat(dir)
		if _, err := d.Stat(dir + awaySuffix); err == nil || missing != nil {
			return nil // already unmounted by another fault, or never created
		}
		return d.Rename(dir, dir+awaySuffix)
	})
}

// Mount implements chaos.Disks.
func (t *Target) Mount(act chaos.Act) error {
	dir := t.Dirs[act.Fault.Params.Dir-1]
	act.Nodes = act.Hit // includes nodes that another fault keeps down
	return t.remountDir(act, func(d *disksim.Disk) error {
		if _, err := d.Stat(dir + awaySuffix); err != nil {
			return nil
		}
		if _, err := d.Stat(dir); err == nil {
			if err := d.Rename(dir, fmt.Sprintf("%s%s-%d", dir, hiddenSuffix, act.Index)); err != nil {
				return err
			}
		}
		return d.Rename(dir+awaySuffix, dir)
	})
}

// remountDir kills the nodes' processes, changes their mounts, and restarts them.
func (t *Target) remountDir(act chaos.Act, change func(d *disksim.Disk) error) error {
	var up []int
	for _, number := range act.Nodes {
		n := t.node(number)
		n.Crash()
		t.onHealthyDisk(n, func(d *disksim.Disk) error {
			if err := change(d); err != nil {
				return err
			}
			return t.syncDir(d, "")
		})
		if !t.heldDown(n, noFault) {
			up = append(up, number)
		}
	}
	return t.start(up...)
}

// JudgeFiles reports files that a fault put into a log directory and that are missing at the end of
// the run. A file still counts as present if the broker has renamed its directory with the suffix
// "-stray".
func (t *Target) JudgeFiles(report check.Reporter) {
	for _, f := range t.disks.planted {
		for _, n := range t.Brokers {
			if n.Disk() == f.disk && !f.exists() {
				report.Violate(result.Violation{Kind: "foreign-deleted", Words: fmt.Sprintf("%s has deleted the foreign file %s/%s", n.Name(), f.dir, f.name)})
			}
		}
	}
}

func (f *planted) exists() bool {
	folder, file, nested := strings.Cut(f.name, "/")
	entries, err := f.disk.List(f.dir)
	if err != nil {
		return false
	}
	for _, entry := range entries {
		same := entry.Name == folder || strings.HasPrefix(entry.Name, folder+".") && strings.HasSuffix(entry.Name, "-stray")
		name := path.Join(f.dir, entry.Name)
		if nested {
			name = path.Join(name, file)
		}
		if info, err := f.disk.Stat(name); same && err == nil && info.Size == int64(len(f.text)) {
			return true
		}
	}
	return false
}
