// Package clientload measures the load that each client puts on a broker, and carries the result to
// tools, like the [Report] on the state that clients have accumulated.
//
// The query is a tagged field in a DescribeClientQuotas request, so it needs the same permission:
// DescribeConfigs on the cluster. Kafka and older releases respond without the field, which
// [Result] reports as [ErrUnsupported].
package clientload

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Load is the recent traffic of one client on one broker.
type Load struct {
	ClientID string  `json:"client_id"`
	User     string  `json:"user"`
	Host     string  `json:"host"`
	Requests float64 `json:"requests_per_second"`
	BytesIn  float64 `json:"bytes_in_per_second"`
	BytesOut float64 `json:"bytes_out_per_second"`
	// ThrottleMs is the latest delay that a quota has imposed, or 0 if there was none recently.
	ThrottleMs int64 `json:"throttle_ms"`
}

// ErrUnsupported means that the broker has ignored the query.
var ErrUnsupported = errors.New("the broker does not report its clients: it is Kafka, or an older release of odradek")

// tag identifies the tagged field. In a request, its content is ignored. In a response, it is a
// sequence of entries, in Kafka's encoding:
//
//	entry: COMPACT_BYTES that hold
//	    client ID COMPACT_STRING, user COMPACT_STRING, host COMPACT_STRING,
//	    requests FLOAT64, bytes in FLOAT64, bytes out FLOAT64, throttle INT64
//
// Readers ignore further bytes in an entry, so that later releases can add fields.
const tag = 0x636c64

// Request returns the query. Its filter matches no quota.
func Request() *kmsg.DescribeClientQuotasRequest { return requestWith(tag) }

func requestWith(tag uint32) *kmsg.DescribeClientQuotasRequest {
	req := &kmsg.DescribeClientQuotasRequest{Version: 1, Strict: true}
	req.UnknownTags.Set(tag, nil)
	return req
}

// IsRequested reports whether a request has the query.
func IsRequested(req *kmsg.DescribeClientQuotasRequest) bool {
	_, found := field(&req.UnknownTags, tag)
	return found
}

// Attach adds loads to a response.
func Attach(resp *kmsg.DescribeClientQuotasResponse, loads []Load) {
	var content, entry []byte
	for _, l := range loads {
		entry = kbin.AppendCompactString(entry[:0], l.ClientID)
		entry = kbin.AppendCompactString(entry, l.User)
		entry = kbin.AppendCompactString(entry, l.Host)
		entry = kbin.AppendFloat64(entry, l.Requests)
		entry = kbin.AppendFloat64(entry, l.BytesIn)
		entry = kbin.AppendFloat64(entry, l.BytesOut)
		entry = kbin.AppendInt64(entry, l.ThrottleMs)
		content = kbin.AppendCompactBytes(content, entry)
	}
	resp.UnknownTags.Set(tag, content)
}

// Result returns the loads in a response to Request.
func Result(resp *kmsg.DescribeClientQuotasResponse) (loads []Load, err error) {
	content, found := field(&resp.UnknownTags, tag)
	if !found {
		if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
			return nil, err
		}
		return nil, ErrUnsupported
	}
	for entries := (kbin.Reader{Src: content}); len(entries.Src) > 0; {
		entry := kbin.Reader{Src: entries.CompactBytes()}
		loads = append(loads, Load{
			ClientID: entry.CompactString(), User: entry.CompactString(), Host: entry.CompactString(),
			Requests: entry.Float64(), BytesIn: entry.Float64(), BytesOut: entry.Float64(), ThrottleMs: entry.Int64(),
		})
		if err := entry.Complete(); err != nil {
			return nil, err
		}
	}
	return loads, nil
}

func field(tags *kmsg.Tags, tag uint32) (content []byte, found bool) {
	tags.Each(func(key uint32, value []byte) {
		if key == tag {
			content, found = value, true
		}
	})
	return content, found
}
