package commitlog

// Background schedules the disk work of the logs on one disk that no request waits for. A burst of
// such work fills the disk's queue, and the kernel then blocks appends until there is room again. So
// records are written back as they arrive (writeback.go), and checkpoints, seals, deletions and the
// reads of the scrub take turns (queue.go).
//
// It needs no shutdown: work for a closed log does nothing.
type Background struct {
	queue       queue
	writeback   writeback
	checkpoints *checkpointer // nil if the logs get no checkpoints
}

// NewBackground returns a Background for Options.Background.
func NewBackground() *Background {
	b := &Background{}
	b.checkpoints = newCheckpointer(&b.queue)
	return b
}
