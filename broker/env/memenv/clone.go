package memenv

// AfterKill returns the disk that Kill would return, but lets this process continue on a separate
// copy of the machine. It is for tests that cannot stop a process atomically: whatever the process
// does afterwards is invisible on the returned disk.
func (d *Disk) AfterKill() *Disk {
	d.machine.mu.RLock()
	defer d.machine.mu.RUnlock()
	return newDisk(d.machine.clone())
}

// clone copies the machine, including its unsynced state. The copy has no open files. The caller
// holds the lock, at least for reading.
func (m *machine) clone() *machine {
	nodes := map[*node]*node{}
	next := &machine{boot: m.boot, capacity: m.capacity, root: m.root.clone(nodes)}
	next.journal = make([]change, len(m.journal))
	for i, c := range m.journal {
		for _, e := range c {
			next.journal[i] = append(next.journal[i], edit{e.dir.clone(nodes), e.name, e.node.clone(nodes)})
		}
	}
	next.used = next.root.blocksInUse() * BlockSize
	return next
}

// clone copies a node and its descendants. nodes memoizes the copies, so each is made once.
func (n *node) clone(nodes map[*node]*node) *node {
	if n == nil || nodes[n] != nil {
		return nodes[n]
	}
	c := &node{isDir: n.isDir, dirtyFrom: n.dirtyFrom, dirtyTo: n.dirtyTo, minSize: n.minSize, unlinked: n.unlinked}
	nodes[n] = c
	if n.isDir {
		c.entries, c.syncedEntries = cloneEntries(n.entries, nodes), cloneEntries(n.syncedEntries, nodes)
		return c
	}
	// Blocks that current and synced share must stay shared in the copy, because that is what marks
	// a block as synced.
	blocks := map[*block]*block{nil: nil}
	c.current, c.synced = n.current.clone(blocks), n.synced.clone(blocks)
	if n.dropped != nil {
		c.dropped = make(map[int]bool, len(n.dropped))
		for i, gone := range n.dropped {
			c.dropped[i] = gone
		}
	}
	return c
}

func cloneEntries(entries map[string]*node, nodes map[*node]*node) map[string]*node {
	c := make(map[string]*node, len(entries))
	for name, n := range entries {
		c[name] = n.clone(nodes)
	}
	return c
}

func (c *content) clone(blocks map[*block]*block) content {
	next := content{size: c.size, blocks: make([]*block, len(c.blocks))}
	for i, b := range c.blocks {
		copied, known := blocks[b]
		if !known {
			copied = new(block)
			*copied = *b
			blocks[b] = copied
		}
		next.blocks[i] = copied
	}
	return next
}

// blocksInUse counts the blocks of all linked files below a node.
func (n *node) blocksInUse() (count int64) {
	for _, b := range n.current.blocks {
		if b != nil {
			count++
		}
	}
	for _, child := range n.entries {
		count += child.blocksInUse()
	}
	return count
}
