package env

// WritebackStarter is an optional interface of a File whose writes stay in a cache.
type WritebackStarter interface {
	// StartWriteback passes the cached writes in a part of the file to the storage device, which
	// leaves less work for the next Sync. It may wait for room in the device's queue, but not for the
	// writes to complete, and it makes nothing durable. The next Sync reports their errors. It does
	// nothing if the file is closed.
	StartWriteback(offset, length int64)
}

// StartWriteback calls f's StartWriteback if f is a WritebackStarter.
func StartWriteback(f File, offset, length int64) {
	if w, ok := f.(WritebackStarter); ok {
		w.StartWriteback(offset, length)
	}
}
