package commitlog

import (
	"sync"

	"odradek/broker/base/aging"
	"odradek/broker/env"
)

// writeback passes each completed window of a growing file to the disk. That leaves little for an fsync
// or for the kernel's periodic writeback, which would otherwise write whole files at once. A window
// never includes the last page of a log, which the kernel locks while it writes the page, and which the
// next append needs. The zero value is ready for use.
type writeback struct {
	mu      sync.Mutex
	files   []env.File        // that have completed windows, in that order
	windows map[env.File]part // of each of files
	running bool
}

// part is the bytes [start, end) of a file.
type part struct{ start, end int64 }

// wrote is called after n bytes were appended to f at offset. It does not wait for the disk.
func (w *writeback) wrote(f env.File, offset int64, n int) {
	size := int64(aging.WritebackWindowBytes.Value())
	completed := part{offset / size * size, (offset + int64(n)) / size * size}
	if completed.start == completed.end {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.windows == nil {
		w.windows = map[env.File]part{}
	}
	if earlier, ok := w.windows[f]; ok {
		completed.start = min(earlier.start, completed.start)
	} else {
		w.files = append(w.files, f)
	}
	w.windows[f] = completed
	if !w.running {
		w.running = true
		go w.run()
	}
}

func (w *writeback) run() {
	aging.WritebackWindowBytes.Reached()
	for f, p := w.next(); f != nil; f, p = w.next() {
		env.StartWriteback(f, p.start, p.end-p.start)
	}
}

// next removes the first file with its windows. If there is none, run must return.
func (w *writeback) next() (env.File, part) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.files) == 0 {
		w.running = false
		return nil, part{}
	}
	f := w.files[0]
	p := w.windows[f]
	w.files[0], w.files = nil, w.files[1:]
	delete(w.windows, f)
	return f, p
}
