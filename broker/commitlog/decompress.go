package commitlog

import (
	"errors"

	"odradek/broker/record"
)

const (
	// producedMax limits the decompressed size of a produced batch, in bytes. By default, a client
	// has 32 MiB of memory for all its batches (buffer.memory). A batch of four times that size is
	// therefore treated as a decompression bomb.
	producedMax = 128 << 20
	// ordinaryMax is the decompressed size of the largest batch that clients build by default.
	ordinaryMax = 1 << 20
)

// lane is a semaphore that limits how many client batches the process holds in memory at a time.
type lane chan struct{}

// A batch above ordinaryMax can take seconds, so ordinary ones do not queue behind it. The size of
// largeLane bounds the memory of decompression bombs, regardless of the number of connections. Code
// in these lanes does only CPU work and never blocks.
var ordinaryLane, largeLane = make(lane, 4), make(lane, 2)

func (l lane) leave() { <-l }

// enterLane waits for a place in the batch's lane, which the caller must leave, also after an error.
// For the ordinary lane, it returns the decompressed records too.
func enterLane(batch record.Batch) (l lane, body []byte, err error) {
	ordinaryLane <- struct{}{}
	if body, err = batch.Body(ordinaryMax); len(body) <= ordinaryMax && !errors.Is(err, record.ErrTooLarge) {
		return ordinaryLane, body, err
	}
	ordinaryLane.leave()
	largeLane <- struct{}{}
	return largeLane, nil, nil
}

// decompress is like enterLane, but returns the records of a produced batch in either lane.
func decompress(batch record.Batch) (l lane, body []byte, err error) {
	if l, body, err = enterLane(batch); l == largeLane {
		body, err = batch.Body(producedMax)
	}
	return l, body, err
}
