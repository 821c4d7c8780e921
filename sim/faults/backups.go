package faults

import (
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"path"
	"slices"
	"strings"

	"odradek/chaos"
	"odradek/sim/disksim"
	"odradek/sim/host"
)

// diskGenerator returns the random generator for a new disk.
func (t *Target) diskGenerator() *rand.Rand {
	t.disks.made++
	return t.Simulation.Generator(fmt.Sprintf("disk %d", t.disks.made))
}

// BackUp implements chaos.Operators. It skips a node that currently has another node's disk.
func (t *Target) BackUp(act chaos.Act) error {
	return t.each(act, func(n *host.Node) {
		if !t.disks.foreign[n] {
			t.disks.backups[n] = n.Disk().Copy(t.diskGenerator())
		}
	})
}

// Restore implements chaos.Operators. A node that currently has another node's disk is killed, but
// that disk is not changed.
func (t *Target) Restore(act chaos.Act) error {
	return t.each(act, func(n *host.Node) {
		n.Crash()
		if backup := t.disks.backups[n]; backup != nil && !t.disks.foreign[n] {
			t.putDisk(n, n.Disk().Restored(backup, t.diskGenerator()))
			if act.Fault.Params.NewFiles {
				n.Disk().RenumberFiles()
			}
			if act.Fault.DeclaresRestore() {
				t.onHealthyDisk(n, t.deleteLocks)
			}
			if act.Fault.Params.WithoutMetadata {
				t.onHealthyDisk(n, func(d *disksim.Disk) error { return t.moveMetadataAway(d, act.Index) })
			}
		}
	})
}

// deleteLocks declares a restore, in the way that earlier releases understand too.
func (t *Target) deleteLocks(d *disksim.Disk) error {
	for _, dir := range t.Dirs {
		err := d.Remove(path.Join(dir, ".lock"), false)
		if err == nil {
			err = t.syncDir(d, dir)
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// moveMetadataAway moves the metadata log and the node's identity out of the data directory.
func (t *Target) moveMetadataAway(d *disksim.Disk, fault int) error {
	for _, name := range []string{"__cluster_metadata", "meta.properties"} {
		err := d.Rename(path.Join(t.Dirs[0], name), fmt.Sprintf("%s-%d", name, fault))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return errors.Join(t.syncDir(d, t.Dirs[0]), t.syncDir(d, ""))
}

// DeleteSegments implements chaos.Operators.
func (t *Target) DeleteSegments(act chaos.Act) error {
	return t.each(act, func(n *host.Node) {
		n.Crash()
		t.onHealthyDisk(n, func(d *disksim.Disk) error {
			for _, dir := range t.Dirs {
				for _, partition := range t.View.PartitionNames() {
					err := t.deleteSegments(d, path.Join(dir, partition), act.Fault.Params.Segments)
					if err != nil && !errors.Is(err, fs.ErrNotExist) {
						return err
					}
				}
			}
			return nil
		})
	})
}

// deleteSegments deletes the chosen segments of a log, with their indexes.
func (t *Target) deleteSegments(d *disksim.Disk, log, which string) error {
	files, err := d.List(log)
	if err != nil {
		return err
	}
	chosen := chooseSegments(files, which)
	for _, file := range files {
		if base, _, _ := strings.Cut(file.Name, "."); slices.Contains(chosen, base) {
			if err := d.Remove(path.Join(log, file.Name), false); err != nil {
				return err
			}
		}
	}
	return t.syncDir(d, log)
}

// chooseSegments returns the base names of the segments to delete, given a log's sorted files. If
// the newest segment is to be deleted and is empty, the last non-empty segment is deleted too.
func chooseSegments(files []disksim.Entry, which string) []string {
	var bases []string
	newest := 0
	for _, file := range files {
		if base, isSegment := strings.CutSuffix(file.Name, ".log"); isSegment {
			if file.Info.Size > 0 {
				newest = len(bases)
			}
			bases = append(bases, base)
		}
	}
	switch {
	case len(bases) == 0 || which == chaos.AllSegments:
		return bases
	case which == chaos.NewestSegment:
		return bases[newest:]
	case which == chaos.MiddleSegment:
		return bases[newest/2:][:1]
	}
	return bases[:1]
}
