package memenv

// BlockSize is the granularity, in bytes, at which unsynced writes survive a power failure.
const BlockSize = 4096

type block [BlockSize]byte

// content is a file's bytes. A nil block reads as zeros and takes no space; blocks past the end of
// the list are nil.
type content struct {
	size   int64
	blocks []*block
}

func (c *content) block(i int) *block {
	if i < len(c.blocks) {
		return c.blocks[i]
	}
	return nil
}

func blockCount(size int64) int { return int((size + BlockSize - 1) / BlockSize) }

// readAt copies the content at off into p.
func (c *content) readAt(p []byte, off int64) int {
	if off >= c.size {
		return 0
	}
	p = p[:min(int64(len(p)), c.size-off)]
	for n := 0; n < len(p); {
		at := off + int64(n)
		part := p[n:min(len(p), n+BlockSize-int(at%BlockSize))]
		if b := c.block(int(at / BlockSize)); b != nil {
			copy(part, b[at%BlockSize:])
		} else {
			clear(part)
		}
		n += len(part)
	}
	return len(p)
}

// node is an inode: a file or directory, without its name.
type node struct {
	isDir      bool
	modifiedMs int64 // time of the last write

	// For directories. syncedEntries is the state at the last sync; later changes are in the
	// journal.
	entries, syncedEntries map[string]*node

	// For files. current is the content that reads return, and synced is the content at the last
	// sync. Invariant: a block that both share is never modified, but copied on write. The blocks
	// changed since the last sync are therefore those whose pointers differ, and all of them are in
	// [dirtyFrom, dirtyTo).
	current, synced    content
	dirtyFrom, dirtyTo int
	// minSize is the smallest size since the last sync. The file is truncated to it if the
	// truncation survives a power failure.
	minSize int64
	dropped map[int]bool // dirty blocks that a failed sync discarded

	opens    int // open handles
	unlinked bool
	lock     *lock
}

func newFile() *node { return &node{} }

func newDir() *node {
	return &node{isDir: true, entries: map[string]*node{}, syncedEntries: map[string]*node{}}
}

func (n *node) markDirty(from, to int) {
	if n.dirtyFrom == n.dirtyTo {
		n.dirtyFrom, n.dirtyTo = from, to
		return
	}
	n.dirtyFrom, n.dirtyTo = min(n.dirtyFrom, from), max(n.dirtyTo, to)
}

// writable returns block i for writing. It allocates a missing block, and copies one that is shared
// with the synced content. It returns nil if allocate reports that the disk is full.
func (n *node) writable(i int, allocate func() bool) *block {
	b := n.current.block(i)
	switch {
	case b == nil:
		if !allocate() {
			return nil
		}
		b = new(block)
	case b == n.synced.block(i):
		clone := *b
		b = &clone
	default:
		delete(n.dropped, i)
		return b
	}
	for len(n.current.blocks) <= i {
		n.current.blocks = append(n.current.blocks, nil)
	}
	n.current.blocks[i] = b
	delete(n.dropped, i)
	n.markDirty(i, i+1)
	return b
}

// writeAt writes p at off until the disk is full, and returns the number of bytes written.
func (n *node) writeAt(p []byte, off int64, allocate func() bool) int {
	done := 0
	for done < len(p) {
		at := off + int64(done)
		b := n.writable(int(at/BlockSize), allocate)
		if b == nil {
			break
		}
		done += copy(b[at%BlockSize:], p[done:])
	}
	if done > 0 {
		n.current.size = max(n.current.size, off+int64(done))
	}
	return done
}

// truncate sets the size and returns how many blocks became free.
func (n *node) truncate(size int64) int {
	freed := 0
	if keep := blockCount(size); keep < len(n.current.blocks) {
		for i := keep; i < len(n.current.blocks); i++ {
			if n.current.blocks[i] != nil {
				freed++
			}
			delete(n.dropped, i)
		}
		n.markDirty(keep, len(n.current.blocks))
		// Copy the slice, so that the file has holes here if it grows again.
		n.current.blocks = append([]*block(nil), n.current.blocks[:keep]...)
	}
	if size < n.current.size && size%BlockSize != 0 {
		if i := int(size / BlockSize); n.current.block(i) != nil {
			clear(n.writable(i, nil)[size%BlockSize:])
		}
	}
	n.current.size = size
	n.minSize = min(n.minSize, size)
	return freed
}

// sync makes the content durable, except for the blocks that a failed sync discarded.
func (n *node) sync() {
	want := len(n.current.blocks)
	if len(n.synced.blocks) > want {
		n.synced.blocks = append([]*block(nil), n.synced.blocks[:want]...)
	}
	for len(n.synced.blocks) < want {
		n.synced.blocks = append(n.synced.blocks, nil)
	}
	for i := n.dirtyFrom; i < min(n.dirtyTo, want); i++ {
		if !n.dropped[i] {
			n.synced.blocks[i] = n.current.blocks[i]
		}
	}
	n.synced.size = n.current.size
	n.minSize = n.current.size
	n.dirtyFrom, n.dirtyTo = 0, 0
	for i := range n.dropped {
		n.markDirty(i, i+1)
	}
}

// failSync discards the dirty blocks, as Linux does after a write-back error.
func (n *node) failSync() {
	for i := n.dirtyFrom; i < n.dirtyTo; i++ {
		if n.current.block(i) != n.synced.block(i) {
			if n.dropped == nil {
				n.dropped = map[int]bool{}
			}
			n.dropped[i] = true
		}
	}
}
