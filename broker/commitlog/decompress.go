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

// A large batch can take seconds, so smaller ones do not queue behind it. The sizes of the lanes
// bound the memory of decompression bombs, regardless of the number of connections. Code in these
// lanes does only CPU work and never blocks.
var ordinaryLane, largeLane, hugeLane = make(lane, 4), make(lane, 2), lane(record.HugeSlot())

func (l lane) leave() { <-l }

// enterLane waits for a place in the batch's lane, which the caller must leave, also after an error.
// Except for the huge lane, it returns the decompressed records too.
func enterLane(batch record.Batch) (l lane, body []byte, err error) {
	ordinaryLane <- struct{}{}
	if body, err = batch.Body(ordinaryMax); !errors.Is(err, record.ErrTooLarge) {
		return ordinaryLane, body, err
	}
	ordinaryLane.leave()
	largeLane <- struct{}{}
	if body, err = batch.Body(record.LargeBytesMax); !errors.Is(err, record.ErrTooLarge) {
		return largeLane, body, err
	}
	largeLane.leave()
	hugeLane <- struct{}{}
	return hugeLane, nil, nil
}

// decompress is like enterLane, but returns the records of a produced batch in any lane.
func decompress(batch record.Batch) (l lane, body []byte, err error) {
	if l, body, err = enterLane(batch); l == hugeLane {
		body, err = batch.Body(producedMax)
	}
	return l, body, err
}
