package commitlog

import "odradek/broker/env"

// ResetAfterDowngrade prepares the directory of a log that is not open, and that release 0.3.0 or
// earlier has used after a later release. Those releases change segments and checkpoints without
// updating the files that describe them, so Open would report the changes as damage.
// ResetAfterDowngrade durably removes these files, and the log then opens as in its first upgrade.
//
// It also removes PurgedFile, which does not cover the tombstones that such a release has purged.
// The note of that offset remains as a lower bound for [Log.AssumePurgedOffset].
func ResetAfterDowngrade(disk env.Disk, dir string) error {
	names, err := disk.List(dir)
	if err != nil {
		return err
	}
	for _, name := range names {
		kind, _ := KindOf(name)
		if kind == FileEpochChecksum || kind == FileEpochNote || kind == FileFirstBatchNote || kind == FileDigests || name == PurgedFile {
			if err := disk.Remove(dir + "/" + name); err != nil {
				return err
			}
		}
	}
	return disk.SyncDir(dir)
}
