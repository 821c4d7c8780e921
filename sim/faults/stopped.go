package faults

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"path"
	"slices"
	"strings"

	"odradek/chaos"
	"odradek/sim/check"
	"odradek/sim/disksim"
)

// changeAndStart changes the disks of the nodes that have stopped by now, and starts all nodes.
func (t *Target) changeAndStart(act chaos.Act, change func(number int, d *disksim.Disk) error) error {
	for _, number := range act.Nodes {
		if n := t.node(number); !n.Running() {
			t.onHealthyDisk(n, func(d *disksim.Disk) error { return change(number, d) })
		}
	}
	return t.Start(act)
}

// CopyOverBackup implements chaos.StoppedNodes.
func (t *Target) CopyOverBackup(act chaos.Act) error {
	return t.changeAndStart(act, func(number int, d *disksim.Disk) (err error) {
		if backup := t.disks.backups[t.node(number)]; backup != nil {
			for _, dir := range t.Dirs {
				for _, partition := range t.View.PartitionNames() {
					err = errors.Join(err, t.addOldFiles(d, backup, path.Join(dir, partition)))
				}
			}
		}
		return err
	})
}

// addOldFiles copies a log's segment files (those named after an offset) from backup to d, if d
// lacks them. It does nothing unless both disks have the log, with the same topic ID.
func (t *Target) addOldFiles(d, backup *disksim.Disk, log string) error {
	owner, err := contentOf(d, path.Join(log, "partition.metadata"))
	if before, _ := contentOf(backup, path.Join(log, "partition.metadata")); err != nil || owner == "" || owner != before {
		return nil
	}
	files, err := backup.List(log)
	if err != nil {
		return err
	}
	for _, file := range files {
		name := path.Join(log, file.Name)
		if _, err := d.Stat(name); err == nil || !strings.HasPrefix(file.Name, "0") {
			continue
		}
		content, err := contentOf(backup, name)
		if err == nil {
			err = t.writeSynced(d, name, disksim.OpenFlags{Create: true}, content)
		}
		if err != nil {
			return err
		}
		if path.Ext(name) == ".txnindex" {
			t.disks.oldIndexes = append(t.disks.oldIndexes, oldIndex{d, name, content})
		}
	}
	return t.syncDir(d, log)
}

// oldIndex is a transaction index from a backup, which was copied to a disk that no longer had it.
type oldIndex struct {
	disk          *disksim.Disk
	name, content string
}

// HasOldIndex reports whether a broker's file is a transaction index that CopyOverBackup has brought
// back, and is unchanged since. The broker replaces it only when the scrub or a reader reaches it.
func (t *Target) HasOldIndex(node, name string) (has bool) {
	for _, old := range t.disks.oldIndexes {
		for _, n := range t.Brokers {
			if n.Name() == node && n.Disk() == old.disk && old.name == name {
				t.onHealthyDisk(n, func(d *disksim.Disk) error {
					content, err := contentOf(d, name)
					has = has || err == nil && content == old.content
					return nil
				})
			}
		}
	}
	return has
}

func contentOf(d *disksim.Disk, name string) (string, error) {
	info, err := d.Stat(name)
	if err != nil || info.Size == 0 {
		return "", err
	}
	f, err := d.Open(name, disksim.OpenFlags{})
	if err != nil {
		return "", err
	}
	defer f.Close()
	content := make([]byte, info.Size)
	_, err = f.ReadAt(content, 0)
	return string(content), err
}

// uncoveredBytes are positions in a batch's base offset and leader epoch, which its checksum does
// not cover.
var uncoveredBytes = []int64{0, 5, 6, 7, 12, 15}

// lowestOffsetByte is the position of the lowest byte of a batch's base offset.
const lowestOffsetByte = 7

// abortedEntryBytes is the size of an entry of a transaction index. abortedProducerAt is the
// position of the lowest byte of its producer ID.
const abortedEntryBytes, abortedProducerAt = 34, 9

// DecayActive implements chaos.StoppedNodes. It damages a segment's transaction index if it has
// one. Otherwise it damages a batch on one replica, and the epoch checkpoint on the others. In a
// compacted log, it moves a batch of one replica into the gap before it. In a topic's second
// partition, it makes the segment of one replica another log's, if it can. In its first partition,
// the other replicas get another log's start offset instead of a damaged epoch.
func (t *Target) DecayActive(act chaos.Act) error {
	random := t.Simulation.Generator(fmt.Sprintf("decay %d", act.Index))
	t.watchCopies()
	segments, flipped := map[int][]check.ActiveSegment{}, map[string]bool{}
	for _, number := range act.Nodes {
		segments[number] = t.Checks.ActiveSegments(number)
	}
	return t.changeAndStart(act, func(number int, d *disksim.Disk) (err error) {
		for _, s := range segments[number] {
			index, mask := strings.TrimSuffix(s.File, ".log")+".txnindex", byte(1)<<random.IntN(8)
			if name := s.Partition.String(); len(s.AfterGap) > 0 && !flipped[name] {
				flipped[name] = true
				err = errors.Join(err, t.flipInBatch(d, s.AfterGap[random.IntN(len(s.AfterGap))], lowestOffsetByte, 1))
			} else if len(s.Batches) > 0 && !flipped[name] && s.Partition.Index == 1 && s.Batches[0].Position == 0 {
				flipped[name] = true
				err = errors.Join(err, t.replaceBatch(d, s.Batches[0], mask&0x0f != 0))
			} else if info, statErr := d.Stat(index); statErr == nil {
				t.Checks.Decayed(check.StoredBatch{Partition: s.Partition, Node: number, File: index})
				entry := random.Int64N(info.Size / abortedEntryBytes)
				err = errors.Join(err, t.flipBits(d, index, entry*abortedEntryBytes+abortedProducerAt, mask))
			} else if len(s.Batches) > 0 && !flipped[name] {
				flipped[name] = true
				err = errors.Join(err, t.flipInBatch(d, s.Batches[random.IntN(len(s.Batches))], uncoveredBytes[random.IntN(len(uncoveredBytes))], mask))
			} else if flipped[name] && s.Partition.Index == 0 && len(s.Batches) > 0 {
				err = errors.Join(err, t.replaceStart(d, s.Batches[len(s.Batches)-1]))
			} else if flipped[name] {
				err = errors.Join(err, t.raiseLastEpoch(d, path.Dir(s.File)+"/leader-epoch-checkpoint"))
			}
		}
		return err
	})
}

// The positions of a batch's attributes, with which the bytes begin that its checksum covers, and of its
// maximum timestamp. deleteHorizonFlag is in the second byte of the attributes.
const attributesAt, maxTimestampAt, deleteHorizonFlag = 21, 35, 0x40

// replaceBatch puts another valid batch of the same size in the place of a stored one. If compacted is
// set, that batch looks like a result of compaction.
func (t *Target) replaceBatch(d *disksim.Disk, at check.StoredBatch, compacted bool) (err error) {
	original, other := at.Content, slices.Clone(at.Content)
	if compacted {
		other[attributesAt+1] |= deleteHorizonFlag
	}
	binary.BigEndian.PutUint64(other[maxTimestampAt:], binary.BigEndian.Uint64(other[maxTimestampAt:])+1)
	binary.BigEndian.PutUint32(other[checksumAt:], crc32.Checksum(other[attributesAt:], crc32.MakeTable(crc32.Castagnoli)))
	at.Content = other
	t.Checks.Decayed(at)
	for i := range other {
		if mask := original[i] ^ other[i]; mask != 0 {
			err = errors.Join(err, t.flipBits(d, at.File, at.Position+int64(i), mask))
		}
	}
	return err
}

// replaceStart gives the log of a batch a valid start offset checkpoint that hides the records before it.
func (t *Target) replaceStart(d *disksim.Disk, at check.StoredBatch) error {
	dir, text := path.Dir(at.File), fmt.Sprintf("1\n%d\n", binary.BigEndian.Uint64(at.Content))
	text += fmt.Sprintf("%08x\n", crc32.Checksum([]byte(text), crc32.MakeTable(crc32.Castagnoli)))
	if err := t.writeSynced(d, dir+"/log-start-offset-checkpoint", disksim.OpenFlags{Create: true, Truncate: true}, text); err != nil {
		return err
	}
	return t.syncDir(d, dir)
}

// raiseLastEpoch changes the first digit of the last epoch in a checkpoint to 9, if there is one.
func (t *Target) raiseLastEpoch(d *disksim.Disk, file string) error {
	content, _ := contentOf(d, file)
	at := strings.LastIndexByte(strings.TrimSuffix(content, "\n"), '\n') + 1
	if !strings.Contains(content[at:], " ") || content[at] == '9' {
		return nil
	}
	return t.flipBits(d, file, int64(at), content[at]^'9')
}
