package server

// queue holds a connection's calls in request order, from when they are read until their responses
// are written. Invariant: count is the number of queued calls, bytes is the total size of their
// unreleased frames, and responseBytes that of their responses in memory.
type queue struct {
	head, tail    *Call
	count         int
	bytes         int
	responseBytes int
}

func (q *queue) push(c *Call) {
	if q.tail == nil {
		q.head = c
	} else {
		q.tail.next = c
	}
	q.tail = c
	q.count++
	q.bytes += len(c.frame.Bytes)
}

// ready reports whether the call at the head is complete.
func (q *queue) ready() bool { return q.head != nil && q.head.completed }

// take moves completed calls from the head of the queue to batch, up to gatherCallsMax and
// gatherBytesMax. It stops after a call that closes the connection. The calls stay included in
// q.count and q.responseBytes until settle is called.
func (q *queue) take(batch []*Call) []*Call {
	bytes := 0
	for q.ready() && len(batch) < gatherCallsMax && bytes < gatherBytesMax {
		c := q.head
		if q.head = c.next; q.head == nil {
			q.tail = nil
		}
		c.next = nil
		batch = append(batch, c)
		if c.closeErr != nil {
			break
		}
		if !c.response.IsZero() {
			bytes += c.response.Len()
		}
	}
	return batch
}

// small reports whether the reader goroutine can send the completed responses at the head of the
// queue itself. That requires that they fit in the scratch buffer, that none has a slice large
// enough for sendfile, and that no call closes the connection.
func (q *queue) small() bool {
	bytes, count := 0, 0
	for c := q.head; c != nil && c.completed && count < gatherCallsMax; c = c.next {
		if c.closeErr != nil || !c.response.IsZero() && c.response.SliceLenMax() >= sendfileBytesMin {
			return false
		}
		if !c.response.IsZero() {
			bytes += c.response.Len()
		}
		if count++; bytes > scratchBytes {
			return false
		}
	}
	return true
}

// settle subtracts calls whose responses have been written from q.count and q.responseBytes.
func (q *queue) settle(batch []*Call) {
	for _, c := range batch {
		q.count--
		if !c.response.IsZero() {
			q.responseBytes -= c.response.MemoryLen()
		}
	}
}

// hasCapacity reports whether a request of size bytes may be queued. An empty queue accepts any
// size.
func (q *queue) hasCapacity(size, countMax, bytesMax int) bool {
	return q.count == 0 || q.count < countMax && q.bytes+q.responseBytes+size <= bytesMax && q.responseBytes <= pipelinedBytesMax
}
