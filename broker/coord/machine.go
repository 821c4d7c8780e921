package coord

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

// Record is one record of the internal topic. A nil Value is a tombstone.
type Record struct{ Key, Value []byte }

// Caller receives the response to a request. Exactly one of its methods is called, once, from any
// goroutine. It must not block or call back into the shard.
type Caller interface {
	// Answer delivers the response. Its type depends on the machine and the request.
	Answer(response any)
	// Refuse fails the request with a coordinator error, such as NOT_COORDINATOR.
	Refuse(err *kerr.Error)
}

// Reply is a response together with the caller that receives it.
type Reply struct {
	To       Caller
	Response any
}

// Effects are the output of a machine for one request or timer: the records to append and the
// replies to send.
type Effects struct {
	// Records are appended atomically. If all are tombstones and none was applied, a failure may leave
	// the first of them appended and applied.
	Records []Record
	// Producer, if set, makes Records part of that producer's transaction. They are then applied
	// with ReplayPending.
	Producer *Producer
	// Applied reports whether the machine has already applied Records. If not, each record is
	// passed to Replay after the append.
	Applied bool
	// Refused, if set, is called when the append fails, with the error to return to callers. It
	// undoes the changes that were already applied, and returns the effects to perform instead of
	// Replies.
	Refused func(err *kerr.Error, now time.Time) Effects
	// Replies are sent once all records that the machine has applied, including Records, are
	// committed.
	Replies []Reply
	// Prompt holds replies that are sent immediately, without waiting for a commit. They must not
	// depend on any record in the log.
	Prompt []Reply
	// Postcondition, if set, is called once Records have been appended and applied, before any reply
	// is sent. An error is a violated invariant, and takes the shard offline.
	Postcondition func() error

	// marker, if set, is a transaction marker to append instead of records.
	marker *Marker
}

// Add appends the replies of other effects to e. It panics if those effects have records.
func (e *Effects) Add(replies Effects) {
	if len(replies.Records) > 0 || replies.Refused != nil {
		panic("coord: cannot merge effects that contain records")
	}
	e.Replies = append(e.Replies, replies.Replies...)
	e.Prompt = append(e.Prompt, replies.Prompt...)
}

// Machine is the state of one shard.
type Machine interface {
	// Replay applies one record. It is called in log order, both during loading and after appends.
	// It returns an error for a record that it cannot decode, which is then logged and skipped.
	Replay(r Record) error
	// Loaded is called once, after the log has been replayed.
	Loaded(now time.Time) []Effects
	// Next returns when Tick should be called next, or the zero time for never. The result may be
	// earlier than necessary.
	Next() time.Time
	// Tick handles the timers that are due.
	Tick(now time.Time) []Effects
	// Abandon returns all callers that are still waiting for a response. It is called when the
	// shard is closed, and the machine is not used afterwards.
	Abandon() []Caller
}
