package disksim

import "slices"

// change is an atomic directory change that is not durable yet: one edit, or the edits of a rename.
type change []edit

type edit struct {
	dir  *inode
	name string
	node *inode // nil removes the name
}

// commit makes a change visible, and adds it to the journal of unsynced changes.
func (d *Disk) commit(edits ...edit) {
	for _, e := range edits {
		old := e.dir.current.get(e.name)
		e.dir.current.set(e.name, e.node)
		if e.node != nil {
			e.node.links++
		}
		if old != nil {
			old.links--
			d.freeIfUnused(old)
		}
	}
	d.journal = append(d.journal, edits)
}

// syncDir makes a directory's pending changes durable, in order. If one of them also affects
// another directory, as a rename can, that directory's earlier changes become durable too. A rename
// is therefore never half durable. With Params.SyncPath, dir may also be a file.
func (d *Disk) syncDir(dir *inode) {
	dirs := []*inode{dir}
	keep := make([]bool, len(d.journal))
	for i := len(d.journal) - 1; i >= 0; i-- {
		c := d.journal[i]
		if c.touchesAny(dirs) || d.params.SyncPath && c.linksAny(dirs) {
			keep[i] = true
			for _, e := range c {
				if !slices.Contains(dirs, e.dir) {
					dirs = append(dirs, e.dir)
				}
			}
		}
	}
	rest := d.journal[:0]
	for i, c := range d.journal {
		if keep[i] {
			c.apply()
		} else {
			rest = append(rest, c)
		}
	}
	clear(d.journal[len(rest):])
	d.journal = rest
}

func (c change) touchesAny(dirs []*inode) bool {
	return slices.ContainsFunc(c, func(e edit) bool { return slices.Contains(dirs, e.dir) })
}

// linksAny reports whether the change creates a directory entry for one of the nodes.
func (c change) linksAny(nodes []*inode) bool {
	return slices.ContainsFunc(c, func(e edit) bool { return slices.Contains(nodes, e.node) })
}

func (c change) apply() {
	for _, e := range c {
		e.dir.durableEntries.set(e.name, e.node)
	}
}

// replaySome applies the unsynced changes that survive a power loss: a random prefix for each
// directory. A rename between two directories survives only if it is in both prefixes.
func (d *Disk) replaySome() {
	var dirs []*inode
	var left []int // how many of the changes of dirs[i] survive
	for _, c := range d.journal {
		for i, e := range c {
			if c[:i].touchesAny([]*inode{e.dir}) {
				continue
			}
			k := slices.Index(dirs, e.dir)
			if k < 0 {
				k = len(dirs)
				dirs, left = append(dirs, e.dir), append(left, 0)
			}
			left[k]++
		}
	}
	for k := range left {
		left[k] = d.rng.IntN(left[k] + 1)
	}
	for _, c := range d.journal {
		kept := true
		for _, e := range c {
			kept = kept && left[slices.Index(dirs, e.dir)] > 0
		}
		for i, e := range c {
			if c[:i].touchesAny([]*inode{e.dir}) {
				continue
			}
			k := slices.Index(dirs, e.dir)
			if kept {
				left[k]--
			} else {
				left[k] = 0
			}
		}
		if kept {
			c.apply()
		}
	}
	d.journal = nil
}
