package disksim

import "slices"

// PowerLoss randomly loses data that was not durable: a suffix of each directory's unsynced
// changes, and any of each file's unsynced blocks. Files are closed, and locks released. The
// machine is off until PowerOn.
func (d *Disk) PowerLoss() {
	d.Crash()
	d.replaySome()
	d.used = 0
	d.settle(d.root)
}

// Remount simulates a file system that fails and is mounted again while the machine keeps running.
// It loses unsynced data, as PowerLoss does.
func (d *Disk) Remount() {
	d.PowerLoss()
	d.mounts++
}

// settle resets everything below dir to the state that survives a power loss.
func (d *Disk) settle(dir *inode) {
	dir.current = slices.Clone(dir.durableEntries)
	for _, e := range dir.current {
		e.node.links = 1
		if e.node.dir {
			d.settle(e.node)
		} else {
			d.settleFile(e.node)
		}
	}
}

// settleFile decides which of a file's unsynced content survives.
func (d *Disk) settleFile(i *inode) {
	size := i.durableSize
	if !i.freed {
		size = d.settleSize(i)
	}
	blocks := make([]*block, (size+BlockSize-1)/BlockSize)
	for k := range blocks {
		blocks[k] = i.durable(k)
		if k < len(i.pages) { // beyond that, the file was truncated, and the truncation may be lost
			blocks[k] = d.settleBlock(i, k, i.pages[k].data)
		}
	}
	if start := size % BlockSize; start > 0 {
		if last := blocks[len(blocks)-1]; last != nil {
			cut := *last
			clear(cut[start:])
			blocks[len(blocks)-1] = &cut
		}
	}
	i.size, i.durableSize, i.durableBlocks, i.abandoned, i.freed = size, size, blocks, nil, false
	i.pages = make([]page, len(blocks))
	for k, b := range blocks {
		i.pages[k] = page{data: b, shared: true}
		if b != nil {
			d.used += BlockSize
		}
	}
}

// settleSize chooses a file's size after a power loss: the durable size, the latest size, or a
// sector boundary between the two. File systems with small blocks can leave such a size. The first
// boundary after the durable size is preferred, because it may leave a fragment that is shorter
// than a batch header.
func (d *Disk) settleSize(i *inode) int64 {
	if i.size == i.durableSize {
		return i.size
	}
	low, high := min(i.size, i.durableSize), max(i.size, i.durableSize)
	first, last := low/sectorSize+1, high/sectorSize
	switch d.rng.IntN(4) {
	case 0:
		return i.durableSize
	case 1:
		return i.size
	case 2:
		last = min(first, last)
	}
	if first > last {
		return low
	}
	return (first + d.rng.Int64N(last-first+1)) * sectorSize
}

// settleBlock decides whether a block that was changed since its last sync is lost, kept or torn.
func (d *Disk) settleBlock(i *inode, index int, cached *block) *block {
	durable := i.durable(index)
	if cached == durable || cached != nil && i.wasAbandoned(index, cached) {
		return durable
	}
	ways := 2
	if d.params.Torn {
		ways = 3
	}
	switch d.rng.IntN(ways) {
	case 0:
		return durable
	case 1:
		return cached
	}
	var torn block
	if durable != nil {
		torn = *durable
	}
	if cached == nil {
		cached = new(block)
	}
	const sectors = BlockSize / sectorSize
	from := d.rng.IntN(sectors)
	to := from + 1 + d.rng.IntN(sectors-from)
	copy(torn[from*sectorSize:to*sectorSize], cached[from*sectorSize:])
	return &torn
}
