package server

import (
	"fmt"
	"io"

	"odradek/broker/env"
	"odradek/broker/wire"
)

// write is the writer goroutine. It sends the responses of completed calls in order, and closes the
// connection once the reader has stopped and the queue is empty.
func (c *conn) write() {
	var batch []*Call
	g := newGather(c.net, c.progressed)
	for {
		c.mu.Lock()
		if c.closed {
			c.mu.Unlock()
			return
		}
		unsent := c.unsent
		c.unsent, batch = nil, batch[:0]
		if !c.writing { // otherwise the reader is writing, and wakes this goroutine if work remains
			batch = c.queue.take(batch)
			c.writing = len(batch) > 0
		}
		drained := c.readErr != nil && c.queue.count == 0 && !c.writing
		reason := c.readErr
		c.mu.Unlock()
		var err error
		switch {
		case drained:
			c.close(reason)
			return
		case unsent != nil:
			_, err = c.net.Write(unsent)
		case len(batch) > 0:
			start := clock()
			err = g.send(batch)
			c.countPhases(batch, start)
		default:
			select {
			case <-c.wake:
			case <-c.dead:
			}
			continue
		}
		c.releaseWritten(batch)
		if err != nil {
			c.close(err)
			return
		}
	}
}

// releaseWritten releases a batch after its write, successful or not, and wakes the reader.
func (c *conn) releaseWritten(batch []*Call) {
	c.mu.Lock()
	c.writing = c.unsent != nil
	c.progress++
	before := c.queue.responseBytes
	c.queue.settle(batch)
	c.reportProgress(before)
	c.mu.Unlock()
	for i, call := range batch {
		if !call.response.IsZero() {
			call.response.Release()
		}
		batch[i] = nil
	}
	signal(c.capacityFreed)
}

// send writes the responses of batch with as few system calls as possible. It also returns an error
// if a call asks to close the connection.
func (g *gather) send(batch []*Call) error {
	g.begin()
	defer g.finish()
	for _, call := range batch {
		if call.closeErr != nil {
			if err := g.flush(); err != nil {
				return err
			}
			return fmt.Errorf("key %d version %d: %w", call.Header.Key, call.Header.Version, call.closeErr)
		}
		if call.response.IsZero() {
			continue
		}
		if err := call.response.Each(g.add); err != nil {
			return err
		}
	}
	return g.flush()
}

func (g *gather) add(bytes []byte, slice wire.Slice) error {
	if slice == nil {
		return g.bytes(bytes)
	}
	n := slice.Len()
	if n == 0 {
		return nil
	}
	if n < sendfileBytesMin {
		room, err := g.reserve(n)
		if err != nil {
			return err
		}
		return slice.ReadInto(room)
	}
	if inMemory, ok := slice.(wire.Bytes); ok {
		return g.bytes(inMemory)
	}
	if inFile, ok := slice.(wire.FileSlice); ok {
		err := g.file(inFile.File(), inFile.Position(), int64(n))
		if err != nil {
			inFile.Verify()
		}
		return err
	}
	buf := make([]byte, n)
	if err := slice.ReadInto(buf); err != nil {
		return err
	}
	return g.bytes(buf)
}

// file sends n bytes of f starting at offset, with sendfile or through the scratch buffer.
func (g *gather) file(f env.File, offset, n int64) error {
	sender, ok := f.(env.Sender)
	if !ok || g.encrypted {
		return g.copyFile(f, offset, n)
	}
	if err := g.flush(); err != nil {
		return err
	}
	for n > 0 {
		sent, err := sender.SendTo(g.conn, offset, min(n, sendPieceBytes))
		offset, n = offset+sent, n-sent
		g.progressed()
		switch {
		case err != nil:
			return err
		case sent == 0:
			return io.ErrUnexpectedEOF
		}
	}
	return nil
}

func (g *gather) copyFile(f env.File, offset, n int64) error {
	for n > 0 {
		piece, err := g.reserve(int(min(n, scratchBytes)))
		if err != nil {
			return err
		}
		if read, err := f.ReadAt(piece, offset); read < len(piece) {
			if err == nil || err == io.EOF {
				err = io.ErrUnexpectedEOF
			}
			return err
		}
		offset, n = offset+int64(len(piece)), n-int64(len(piece))
	}
	return nil
}
