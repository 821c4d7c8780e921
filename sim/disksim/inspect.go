package disksim

// FileState is a file as the running machine sees it, for observers outside the simulation. Unlike
// the disk's other methods, those of FileState are not subject to faults.
type FileState struct {
	Path string
	// NameSynced reports whether the directory entries that lead to the file survive a power loss.
	NameSynced bool
	node       *inode
}

// Files returns all files, with each directory's entries sorted by name.
func (d *Disk) Files() []FileState { return appendFiles(nil, d.root, "", true) }

func appendFiles(files []FileState, dir *inode, path string, synced bool) []FileState {
	for _, e := range dir.current {
		file := FileState{path + "/" + e.name, synced && dir.durableEntries.get(e.name) == e.node, e.node}
		if e.node.dir {
			files = appendFiles(files, e.node, file.Path, file.NameSynced)
		} else {
			files = append(files, file)
		}
	}
	return files
}

// Damaged reports whether a write to the file, or to the one that it was copied from, was
// misdirected. Unlike a failed call, such damage outlives the process.
func (f FileState) Damaged() bool { return f.node.damaged }

// Content returns a copy of the file's content.
func (f FileState) Content() []byte {
	content := make([]byte, f.node.size)
	f.node.readAt(content, 0)
	return content
}

// Unsynced returns how many written bytes of the file are not durable. In each block, it counts
// from the first to the last byte that differs from the medium or lies beyond the durable size.
func (f FileState) Unsynced() (bytes int64) {
	for index, pg := range f.node.pages {
		if pg.data == nil {
			continue
		}
		start := int64(index) * BlockSize
		old := f.node.durable(index)
		if old == pg.data && start+BlockSize <= f.node.durableSize {
			continue
		}
		if old == nil {
			old = new(block)
		}
		synced := func(i int64) bool { return start+i < f.node.durableSize && pg.data[i] == old[i] }
		from, to := int64(0), min(BlockSize, f.node.size-start)
		for from < to && synced(from) {
			from++
		}
		for from < to && synced(to-1) {
			to--
		}
		bytes += max(to-from, 0)
	}
	return bytes
}
