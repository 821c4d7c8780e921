package replica

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"strconv"
	"strings"
	"sync"
	"time"

	"odradek/broker/env"
)

// scrubFile holds a directory's scrub position and where damage is known. It is text:
//
//	0                          version
//	scrub orders 3 52000       the pass in progress continues here; absent between passes
//	damage orders 1 1200       one line for each damaged range, with its first offset
//
// It contains only hints. Without it a pass starts over, and finds the damage again.
const scrubFile = "scrub-checkpoint"

// logPosition is an offset in a partition.
type logPosition struct {
	partitionName
	offset int64
}

// scrubState is the content of scrubFile.
type scrubState struct {
	position logPosition // zero between passes
	damage   []logPosition
}

func (s scrubState) encode() []byte {
	out := []byte("0\n")
	if at := s.position; at.topic != "" {
		out = fmt.Appendf(out, "scrub %s %d %d\n", at.topic, at.index, at.offset)
	}
	for _, at := range s.damage {
		out = fmt.Appendf(out, "damage %s %d %d\n", at.topic, at.index, at.offset)
	}
	return out
}

func decodeScrubState(content []byte) (s scrubState, err error) {
	lines := strings.Split(strings.TrimSpace(string(content)), "\n")
	if version := strings.TrimSpace(lines[0]); version != "0" {
		return s, fmt.Errorf("line 1: version must be 0, got %q", version)
	}
	for i, line := range lines[1:] {
		fields := strings.Fields(line)
		if len(fields) != 4 || fields[0] != "scrub" && fields[0] != "damage" {
			return scrubState{}, fmt.Errorf("line %d: expected scrub or damage, topic, partition and offset, got %q", i+2, line)
		}
		index, indexErr := strconv.ParseUint(fields[2], 10, 31)
		offset, offsetErr := strconv.ParseUint(fields[3], 10, 63)
		if err := errors.Join(indexErr, offsetErr); err != nil {
			return scrubState{}, fmt.Errorf("line %d: %w", i+2, err)
		}
		if at := (logPosition{partitionName{fields[1], int32(index)}, int64(offset)}); fields[0] == "scrub" {
			s.position = at
		} else {
			s.damage = append(s.damage, at)
		}
	}
	return s, nil
}

// scrubCheckpoint maintains a directory's scrubFile.
type scrubCheckpoint struct {
	dataDir *logDir

	// mu is held while the file is written, and is taken before any partition's lock.
	mu      sync.Mutex
	current logPosition
	written []byte // the file's content; nil until restore has run
	savedAt time.Time
}

// restore reads the file, and schedules the verification of the segments that it lists as damaged.
// The directory's logs must be open.
func (c *scrubCheckpoint) restore() {
	m := c.dataDir.manager
	c.mu.Lock()
	defer c.mu.Unlock()
	var state scrubState
	content, err := env.ReadFile(m.cfg.Disk, c.dataDir.path+"/"+scrubFile, checkpointBytesMax)
	if err == nil {
		state, err = decodeScrubState(content)
	}
	c.current, c.written, c.savedAt = state.position, state.encode(), time.Now()
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		m.cfg.Logger.Warn("scrub checkpoint unusable", "dir", c.dataDir.path, "file", scrubFile, "error", err)
		c.written = []byte{}
	}
	for _, at := range state.damage {
		if p, err := m.PartitionByName(at.topic, at.index); err == nil {
			if log := p.Log(); log != nil {
				log.Suspect(at.offset)
			}
		}
	}
}

func (c *scrubCheckpoint) position() logPosition {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.current
}

// advance sets the position, and saves it if scrubSaveInterval has passed since the last save.
func (c *scrubCheckpoint) advance(to logPosition) {
	c.mu.Lock()
	c.current = to
	due := time.Since(c.savedAt) >= scrubSaveInterval
	c.mu.Unlock()
	if due {
		c.save()
	}
}

// save writes the file if its content has changed.
func (c *scrubCheckpoint) save() {
	m := c.dataDir.manager
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.written == nil || c.dataDir.failed() != nil {
		return
	}
	state := scrubState{position: c.current}
	for _, p := range m.damagedPartitions() {
		p.mu.Lock()
		for _, d := range p.damage() {
			if p.dataDir == c.dataDir {
				state.damage = append(state.damage, logPosition{p.name(), d.StartOffset})
			}
		}
		p.mu.Unlock()
	}
	c.savedAt = time.Now()
	content := state.encode()
	if bytes.Equal(content, c.written) {
		return
	}
	if err := env.WriteFileAtomic(m.cfg.Disk, c.dataDir.path+"/"+scrubFile, content); err != nil {
		m.cfg.Logger.Warn("writing the scrub checkpoint failed", "dir", c.dataDir.path, "error", err)
		return
	}
	c.written = content
}
