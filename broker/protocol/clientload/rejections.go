package clientload

import (
	"encoding/json"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Reason is why a broker has closed a connection without a response, or after a failed login. Readers
// must expect reasons that they don't know.
type Reason string

// The reasons, which are also the values of a metric's label.
const (
	UnsupportedVersion Reason = "unsupported_version"
	UnknownAPI         Reason = "unknown_api"
	MalformedRequest   Reason = "malformed_request"
	RequestSize        Reason = "request_size"
	UnexpectedTLS      Reason = "unexpected_tls"
	ConnectionsPerIP   Reason = "connections_per_ip"
	ConnectionsMax     Reason = "connections_max"
	FailedLogin        Reason = "failed_login"
)

// Reasons lists all reasons.
var Reasons = []Reason{UnsupportedVersion, UnknownAPI, MalformedRequest, RequestSize, UnexpectedTLS, ConnectionsPerIP, ConnectionsMax, FailedLogin}

// Rejection describes the connections of one client that were closed for one reason.
type Rejection struct {
	Reason         Reason
	ClientID, Host string // the client ID is empty if no request header could be read
	Request        string // the latest one's API and version, or empty
	User           string `json:",omitempty"` // the user of a FailedLogin, who may not exist
	Count          int64
	Age            time.Duration // of the latest one
}

// rejectionsMax is the number of clients that are remembered for each reason. A port scanner therefore does
// not displace an outdated client.
const rejectionsMax = 64

// Rejections counts closed connections, and remembers their latest clients. The zero value is ready to use,
// and it is safe for concurrent use.
type Rejections struct {
	mu     sync.Mutex
	totals map[Reason]uint64
	latest map[Reason][]datedRejection // the oldest first
}

type datedRejection struct {
	Rejection
	at time.Time
}

// Add counts one connection.
func (t *Rejections) Add(r Rejection, now time.Time) {
	r.ClientID, r.User, r.Count = truncate(r.ClientID), truncate(r.User), 1
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.totals == nil {
		t.totals, t.latest = map[Reason]uint64{}, map[Reason][]datedRejection{}
	}
	t.totals[r.Reason]++
	list := t.latest[r.Reason]
	if i := slices.IndexFunc(list, func(d datedRejection) bool { return d.ClientID == r.ClientID && d.User == r.User && d.Host == r.Host }); i >= 0 {
		r.Count += list[i].Count
		list = slices.Delete(list, i, i+1)
	} else if len(list) == rejectionsMax {
		list = slices.Delete(list, 0, 1)
	}
	t.latest[r.Reason] = append(list, datedRejection{r, now})
}

// Total returns the number of connections that were closed for a reason.
func (t *Rejections) Total(reason Reason) uint64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.totals[reason]
}

// Latest returns the remembered clients by reason, the most recent first.
func (t *Rejections) Latest(now time.Time) (all []Rejection) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, reason := range Reasons {
		for _, d := range slices.Backward(t.latest[reason]) {
			d.Age = now.Sub(d.at)
			all = append(all, d.Rejection)
		}
	}
	return all
}

// rejectionsTag identifies the tagged field that holds rejections as JSON, in the response to BudgetsRequest.
const rejectionsTag = 0x726a63

// AttachRejections adds rejections to a response.
func AttachRejections(resp *kmsg.DescribeClientQuotasResponse, rejections []Rejection) {
	content, _ := json.Marshal(rejections) // Strings and integers can always be encoded.
	resp.UnknownTags.Set(rejectionsTag, content)
}

// AttachedRejections returns the rejections in a response. Kafka and older releases report none.
func AttachedRejections(resp *kmsg.DescribeClientQuotasResponse) (rejections []Rejection, err error) {
	if content, found := field(&resp.UnknownTags, rejectionsTag); found {
		err = json.Unmarshal(content, &rejections)
	}
	return rejections, err
}
