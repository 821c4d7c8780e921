package disksim

import (
	"slices"
	"strings"
)

// block is one block's content; a nil block reads as zeros.
type block = [BlockSize]byte

// page is a block in the page cache.
//
// Invariant: a shared page's block also belongs to the durable state or to a sync in progress, and
// must be copied before it is modified.
type page struct {
	data   *block
	shared bool
	queued bool // the Queue has transferred data
	// admission is Disk.admissions as of when the page last entered a limited cache, or 0.
	admission uint32
}

// inode is a file or directory. It holds two states: the current one, which the running machine
// sees, and the durable one, which survives a power loss.
type inode struct {
	id    uint64
	dir   bool
	links int // number of names visible to the running machine
	opens int

	// For a file.
	size          int64
	modifiedNs    int64
	pages         []page
	durableBlocks []*block
	durableSize   int64
	// durableSync is the number of the sync that wrote durableBlocks.
	durableSync uint64
	abandoned   []*block // the blocks of the last failed sync, which are never written
	lock        *File
	damaged     bool // a write was misdirected
	freed       bool // dropped from the page cache; a durable name can bring it back

	// For a directory.
	current        entries
	durableEntries entries
}

func (d *Disk) newInode(dir bool) *inode {
	d.nextID++
	return &inode{id: d.nextID, dir: dir}
}

// A directory is a sorted slice of entries. A map would make the order nondeterministic.
type entry struct {
	name string
	node *inode
}

type entries []entry

func (e entries) search(name string) (int, bool) {
	return slices.BinarySearchFunc(e, name, func(x entry, name string) int { return strings.Compare(x.name, name) })
}

func (e entries) get(name string) *inode {
	if i, ok := e.search(name); ok {
		return e[i].node
	}
	return nil
}

// set binds name to node, or removes name if node is nil.
func (e *entries) set(name string, node *inode) {
	i, ok := e.search(name)
	switch {
	case ok && node == nil:
		*e = slices.Delete(*e, i, i+1)
	case ok:
		(*e)[i].node = node
	case node != nil:
		*e = slices.Insert(*e, i, entry{name, node})
	}
}

// readAt copies from the page cache. The caller has checked the bounds.
func (i *inode) readAt(p []byte, off int64) {
	for len(p) > 0 {
		index, start := int(off/BlockSize), int(off%BlockSize)
		n := min(len(p), BlockSize-start)
		if index < len(i.pages) && i.pages[index].data != nil {
			copy(p[:n], i.pages[index].data[start:])
		} else {
			clear(p[:n])
		}
		p, off = p[n:], off+int64(n)
	}
}

// writeAt changes the page cache and the size.
func (i *inode) writeAt(d *Disk, p []byte, off int64) {
	if len(p) > 0 {
		i.size = max(i.size, off+int64(len(p)))
	}
	for len(p) > 0 {
		index, start := int(off/BlockSize), int(off%BlockSize)
		n := min(len(p), BlockSize-start)
		copy(i.writableBlock(d, index)[start:], p[:n])
		p, off = p[n:], off+int64(n)
	}
}

// writableBlock returns the block at index, and copies it first if it is shared.
func (i *inode) writableBlock(d *Disk, index int) *block {
	for index >= len(i.pages) {
		i.pages = append(i.pages, page{})
	}
	pg := &i.pages[index]
	switch {
	case pg.data == nil:
		pg.data = new(block)
		d.used += BlockSize
	case pg.shared:
		copied := *pg.data
		pg.data = &copied
	}
	pg.shared, pg.queued = false, false
	return pg.data
}

// truncate sets the size. The truncated range reads as zeros if the file grows again.
func (i *inode) truncate(d *Disk, size int64) {
	if size < i.size {
		if start := size % BlockSize; start > 0 {
			if index := int(size / BlockSize); index < len(i.pages) && i.pages[index].data != nil {
				clear(i.writableBlock(d, index)[start:])
			}
		}
		whole := int((size + BlockSize - 1) / BlockSize)
		for k := whole; k < len(i.pages); k++ {
			if i.pages[k].data != nil {
				d.used -= BlockSize
			}
		}
		if whole < len(i.pages) {
			clear(i.pages[whole:])
			i.pages = i.pages[:whole]
		}
	}
	i.size = size
}

// freeIfUnused releases the space of a file that has no name and is not open. Its durable content
// is kept, because a durable directory entry may still refer to it.
func (d *Disk) freeIfUnused(i *inode) {
	if i.dir || i.links > 0 || i.opens > 0 {
		return
	}
	for _, pg := range i.pages {
		if pg.data != nil {
			d.used -= BlockSize
		}
	}
	i.pages, i.freed = nil, true
}
