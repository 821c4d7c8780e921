package console

import (
	"crypto/rand"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"odradek/broker/base/passing"
)

// change is a modification that a user has requested. It is previewed first, and applied when the
// user confirms it.
type change struct {
	ID       string   `json:"id"`
	Title    string   `json:"title"`
	Effects  []effect `json:"effects"`
	Warnings []string `json:"warnings,omitempty"`
	Confirm  string   `json:"confirm"` // label of the confirmation button
	// Destroys reports whether the change deletes data. That is irreversible unless Undo explains how
	// to revert it.
	Destroys bool   `json:"destroys,omitempty"`
	Undo     string `json:"undo,omitempty"`

	createdAt time.Time
	bytes     int // size of the request or record that apply may retain
	apply     func(*call) error
}

// effect is one item of a preview. Before is empty if the item is created, and After is empty if it
// is deleted.
type effect struct {
	What   string `json:"what"`
	Before string `json:"before"`
	After  string `json:"after"`
}

// planners holds a function for each kind of change. Each function decodes its parameters from the
// call and returns the change to preview, without modifying the cluster.
var planners = map[string]func(*call) (*change, error){
	"create topic":   createTopic,
	"delete topic":   deleteTopic,
	"set topic":      setTopic,
	"add partitions": addPartitions,
	"delete records": deleteRecords,
	"produce":        produceRecord,
	"send letters":   sendLetters,
	"set offsets":    setOffsets,
	"delete group":   deleteGroup,

	"move partition": movePartition,
	"elect leaders":  electLeaders,

	"set password": setPassword,
	"delete user":  deleteUser,
	"add rule":     addRule,
	"delete rule":  deleteRule,
	"set quota":    setQuota,

	"register schema":   registerSchema,
	"set compatibility": setCompatibility,
	"delete subject":    deleteSubject,
}

const (
	// changesMax is the number of unconfirmed changes that a session keeps, and changeAge is how
	// long they stay valid.
	changesMax = 20
	changeAge  = 15 * time.Minute
	// effectsMax is the maximum number of effects that a preview lists.
	effectsMax = 200
)

// changes holds a session's unconfirmed changes.
type changes struct {
	mu  sync.Mutex
	all []*change // oldest first
}

// add stores a change until it is confirmed. It evicts the oldest changes to stay within changesMax
// entries and bodyMax bytes.
func (s *changes) add(planned *change) {
	s.mu.Lock()
	defer s.mu.Unlock()
	planned.ID, planned.createdAt = rand.Text(), time.Now()
	s.all = append(s.all, planned)
	bytes := 0
	for i, each := range slices.Backward(s.all) {
		if bytes += each.bytes; bytes > bodyMax || len(s.all)-i > changesMax {
			s.all = slices.Delete(s.all, 0, i+1)
			break
		}
	}
}

// take removes and returns a change, so that it can be confirmed only once. It returns nil if the
// change is unknown or has expired.
func (s *changes) take(id string) *change {
	s.mu.Lock()
	defer s.mu.Unlock()
	at := slices.IndexFunc(s.all, func(each *change) bool { return each.ID == id && time.Since(each.createdAt) < changeAge })
	if at < 0 {
		return nil
	}
	found := s.all[at]
	s.all = slices.Delete(s.all, at, at+1)
	return found
}

// previewChange returns the effects that a change would have.
func previewChange(c *call) (any, error) {
	var params struct{ Kind string }
	if err := c.decode(&params); err != nil {
		return nil, err
	}
	plan := planners[params.Kind]
	if plan == nil {
		return nil, httpError(http.StatusBadRequest, fmt.Sprintf("Unknown kind of change %q.", params.Kind))
	}
	planned, err := plan(c)
	if err != nil {
		return nil, err
	}
	planned.bytes = min(max(planned.bytes, len(c.body)), bodyMax)
	c.pending.add(planned)
	preview := *planned
	if n := len(preview.Effects); n > effectsMax {
		preview.Effects = append(preview.Effects[:effectsMax:effectsMax], effect{What: fmt.Sprintf("and %d more", n-effectsMax)})
	}
	return preview, nil
}

// applyChange applies a previewed change.
func applyChange(c *call) (any, error) {
	var params struct{ ID string }
	if err := c.decode(&params); err != nil {
		return nil, err
	}
	planned := c.pending.take(params.ID)
	if planned == nil {
		return nil, httpError(http.StatusGone, "This change was already confirmed, or its preview has expired. Preview it again.")
	}
	c.use(c.writer)
	if err := passing.Retry(c.Context(), retryTimeout, func() error { return planned.apply(c) }); err != nil {
		// Convert the error so that dispatch does not retry this handler. The change was already
		// removed from the session, so a retry could not find it.
		return nil, explain(err)
	}
	c.console.Logger.Info("console: changed", "user", c.User, "client", c.RemoteAddr, "change", planned.Title)
	return struct{}{}, nil
}

// decodeParams decodes the parameters of a change.
func decodeParams[T any](c *call) (params T, err error) {
	err = c.decode(&params)
	return params, err
}

// valueText formats a configuration value. It returns "" for nil.
func valueText(value *string) string {
	if value == nil {
		return ""
	}
	if strings.TrimSpace(*value) == "" {
		return "(empty)"
	}
	return *value
}
