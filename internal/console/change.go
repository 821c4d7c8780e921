package console

import (
	"crypto/rand"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/dustin/go-humanize"

	"odradek/broker/base/passing"
	"odradek/broker/protocol/permission"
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
	// Topic is the name that the user must type, because the change deletes records of that topic.
	Topic string `json:"topic,omitempty"`

	// basis describes the state on which the preview depends. The change is applied only if planning it
	// again gives the same basis. The default is its title and effects.
	basis     string
	request   []byte
	createdAt time.Time
	bytes     int // size of the request and record that are retained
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
var planners = map[string]struct {
	plan  func(*call) (*change, error)
	needs needs // nil for the registry, whose errors name the permission
}{
	"create topic":   {createTopic, onTopic(permission.Create)},
	"delete topic":   {deleteTopic, onTopic(permission.Delete)},
	"set topic":      {setTopic, onTopic(permission.AlterConfigs)},
	"add partitions": {addPartitions, onTopic(permission.Alter)},
	"delete records": {deleteRecords, onTopic(permission.Delete)},
	"produce":        {produceRecord, onTopic(permission.Write)},
	"send letters":   {sendLetters, onTopic(permission.Read)},
	"set offsets":    {setOffsets, onGroup(permission.Read)},
	"delete group":   {deleteGroup, onGroup(permission.Delete)},

	"move partition": {movePartition, onCluster(permission.Alter)},
	"elect leaders":  {electLeaders, onCluster(permission.Alter)},

	"set password": {setPassword, onCluster(permission.Alter)},
	"delete user":  {deleteUser, onCluster(permission.Alter)},
	"add rule":     {addRule, onCluster(permission.Alter)},
	"delete rule":  {deleteRule, onCluster(permission.Alter)},
	"set quota":    {setQuota, onCluster(permission.AlterConfigs)},

	"register schema":   {registerSchema, nil},
	"set compatibility": {setCompatibility, nil},
	"delete subject":    {deleteSubject, nil},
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

// plan returns the change that the call's body requests.
func plan(c *call) (*change, error) {
	var params struct{ Kind string }
	if err := c.decode(&params); err != nil {
		return nil, err
	}
	planner, known := planners[params.Kind]
	if !known {
		return nil, httpError(http.StatusBadRequest, fmt.Sprintf("Unknown kind of change %q.", params.Kind))
	}
	if err := c.lacking(planner.needs); err != nil {
		return nil, err
	}
	planned, err := planner.plan(c)
	if err == nil && planned.basis == "" {
		planned.basis = fmt.Sprint(planned.Title, planned.Effects)
	}
	return planned, err
}

// previewChange returns the effects that a change would have.
func previewChange(c *call) (any, error) {
	planned, err := plan(c)
	if err != nil {
		return nil, err
	}
	planned.request, planned.bytes = c.body, min(planned.bytes+len(c.body), bodyMax)
	c.pending.add(planned)
	preview := *planned
	if n := len(preview.Effects); n > effectsMax {
		preview.Effects = append(preview.Effects[:effectsMax:effectsMax], effect{What: fmt.Sprintf("and %d more", n-effectsMax)})
	}
	return preview, nil
}

// applyChange applies a previewed change.
func applyChange(c *call) (any, error) {
	var params struct{ ID, Topic string }
	if err := c.decode(&params); err != nil {
		return nil, err
	}
	planned := c.pending.take(params.ID)
	if planned == nil {
		return nil, httpError(http.StatusGone, "This change was already confirmed, or its preview has expired. Preview it again.")
	}
	if params.Topic != planned.Topic {
		return nil, httpError(http.StatusBadRequest, "This change deletes records. Preview it again, and type the topic's name.")
	}
	err := passing.Retry(c.Context(), retryTimeout, func() error { return planned.checkCurrent(*c) })
	if err == nil {
		c.use(c.writer)
		err = passing.Retry(c.Context(), retryTimeout, func() error { return planned.apply(c) })
	}
	if err != nil {
		// Convert the error so that dispatch does not retry this handler. The change was already
		// removed from the session, so a retry could not find it.
		return nil, explain(err)
	}
	c.console.Logger.Info("console: changed", "user", c.User, "client", c.RemoteAddr, "change", planned.Title)
	return struct{}{}, nil
}

// checkCurrent returns an error if the preview no longer describes what the change would do.
func (previewed *change) checkCurrent(c call) error {
	c.body = previewed.request
	now, err := plan(&c)
	if err == nil && (now.basis != previewed.basis || now.Topic != previewed.Topic) {
		return httpError(http.StatusConflict, "Nothing was changed, because the cluster has changed since this preview. Preview it again.")
	}
	return err
}

// timeText formats a Unix time in milliseconds for a preview.
func timeText(ms int64) string {
	at := time.UnixMilli(ms)
	return at.UTC().Format("2006-01-02 15:04:05 MST") + " (" + humanize.Time(at) + ")"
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
