package traffic

import (
	"cmp"
	"slices"
	"time"

	"odradek/chaos"
)

// An Ending is the part of an incident that follows its faults.
type Ending struct {
	*chaos.Incident
	From      time.Duration // when the first of the fresh inputs was released
	LastInput time.Duration // when the harness had sent all inputs; 0 until then
	Expired   bool          // the run lasted until its deadline
}

// deadlineDefault covers a lease, a retry delay or a batch interval of five minutes.
const deadlineDefault = 6 * time.Minute

// Deadline returns the deadline of an incident.
func Deadline(in *chaos.Incident) time.Duration { return cmp.Or(in.Deadline.D(), deadlineDefault) }

// CallsSince returns the requests that an instance was sent from a time on, and whether it accepted one.
func (s Source) CallsSince(instance string, since time.Duration) (calls []Call, accepted bool) {
	calls = slices.DeleteFunc(slices.Clone(s.Calls), func(c Call) bool { return c.Instance != instance || c.Sent < since })
	return calls, slices.ContainsFunc(calls, func(c Call) bool { return c.Effective })
}

// HasAccepted reports whether any request was accepted. Otherwise they probably do not fit the service.
func (s Source) HasAccepted() bool {
	return slices.ContainsFunc(s.Calls, func(c Call) bool { return c.Effective })
}
