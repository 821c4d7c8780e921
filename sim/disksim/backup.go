package disksim

import (
	"math/rand/v2"
	"slices"
)

// Copy returns a new disk with the files that programs see on d, whether synced or not. Everything
// on the copy is durable, and files keep their IDs. The copy belongs to another machine, so it has
// its own boot ID. It uses rng as its random generator.
func (d *Disk) Copy(rng *rand.Rand) *Disk {
	c := New(rng, d.params)
	c.copyVisible(c.root, d.root)
	c.nextID = d.nextID
	return c
}

// Restored returns a disk that has the files of backup, but the boot ID and mount ID of d.
// This simulates an operator who copies a backup over the files of d's machine.
func (d *Disk) Restored(backup *Disk, rng *rand.Rand) *Disk {
	c := backup.Copy(rng)
	c.boots, c.bootTag, c.mounts = d.boots, d.bootTag, d.mounts
	c.nextID = max(c.nextID, d.nextID)
	return c
}

// RenumberFiles gives every file a new ID, as if it had been replaced by a copy.
func (d *Disk) RenumberFiles() { d.renumber(d.root) }

func (d *Disk) renumber(dir *inode) {
	for _, e := range dir.current {
		d.nextID++
		e.node.id = d.nextID
		d.renumber(e.node)
	}
}

// copyVisible fills an empty inode of d with the cached content of an inode of another disk.
func (d *Disk) copyVisible(to, from *inode) {
	for _, e := range from.current {
		node := &inode{id: e.node.id, dir: e.node.dir, links: 1, damaged: e.node.damaged}
		d.copyVisible(node, e.node)
		to.current = append(to.current, entry{e.name, node})
	}
	to.durableEntries = slices.Clone(to.current)
	to.size, to.durableSize = from.size, from.size
	for _, pg := range from.pages {
		var data *block
		if pg.data != nil {
			content := *pg.data
			data = &content
			d.used += BlockSize
		}
		to.pages, to.durableBlocks = append(to.pages, page{data: data, shared: true}), append(to.durableBlocks, data)
	}
}
