package traffic

import (
	"encoding/binary"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// frameBytesMax is above the brokers' default limit for a request, which is 100 MiB.
	frameBytesMax = 128 << 20
	// pendingMax limits the requests of a connection that await a response.
	pendingMax = 10_000
	// tlsHandshake is the first two bytes of a TLS connection: the record type and the major version.
	tlsHandshake = 0x1603
)

// A Conn observes one connection to a broker. It needs no cleanup when the connection closes.
type Conn struct {
	// Link is passed on in the connection's events.
	Link Link

	observer            *Observer
	client, broker      string
	process             *process // the client's
	fromBroker          bool
	requests, responses []byte // the incomplete message in each direction
	pending             []pendingRequest
	saslTokens          int  // the messages without a header that are still to follow SASLHandshake v0
	reassembled         bool // the current message is a copy, because data arrived in pieces
	closed              bool // by the client
	broken              bool // the bytes are not Kafka's protocol
}

// A responseHandler records a response. The response's byte slices are valid only during the call.
type responseHandler func(at time.Duration, resp kmsg.Response)

// handle adapts a function that accepts one type of response.
func handle[R kmsg.Response](f func(at time.Duration, resp R)) responseHandler {
	return func(at time.Duration, resp kmsg.Response) { f(at, resp.(R)) }
}

type pendingRequest struct {
	correlation  int32
	key, version int16
	handler      responseHandler
	rejection    int16 // the error that the receiver of its Event has chosen, or 0
}

// Connect returns the observer of a new connection from the current process of a machine to a
// broker. The client may be another broker.
func (o *Observer) Connect(client, broker string) *Conn {
	return &Conn{observer: o, client: client, broker: broker, process: o.process(client), fromBroker: slices.Contains(o.config.Brokers, client)}
}

// ClientClosed records that the client no longer reads from the connection, as when it cancels a
// fetch. Later responses are treated like those to a process that has ended.
func (c *Conn) ClientClosed() { c.closed = true }

// Orphaned reports whether the client has closed the connection, or its process has ended.
func (c *Conn) Orphaned() bool { return c.closed || c.process.ended }

// ClientSent observes the next bytes that the client sends. It does not retain data.
func (c *Conn) ClientSent(at time.Duration, data []byte) {
	c.split(&c.requests, data, func(frame []byte) { c.onRequest(at, frame) })
}

// BrokerSent observes the next bytes that the broker sends. It does not retain data.
func (c *Conn) BrokerSent(at time.Duration, data []byte) {
	c.split(&c.responses, data, func(frame []byte) { c.onResponse(at, frame) })
}

// split calls onFrame with each message that data completes, and keeps the remainder in buffer.
func (c *Conn) split(buffer *[]byte, data []byte, onFrame func([]byte)) {
	const prefixBytes = 4
	buffered := len(*buffer) > 0
	if c.reassembled = buffered; buffered {
		data = append(*buffer, data...)
	}
	for len(data) >= prefixBytes && !c.broken {
		size := binary.BigEndian.Uint32(data)
		if size>>16 == tlsHandshake {
			c.abandon("it is not plaintext Kafka protocol but TLS, which a .wasm file cannot use; pass the program's directory instead")
		} else if size > frameBytesMax {
			c.abandon("a message is too large, or is not plaintext Kafka protocol")
		} else if end := prefixBytes + int(size); end <= len(data) {
			onFrame(data[prefixBytes:end])
			data, buffered = data[end:], false
		} else {
			break
		}
	}
	switch {
	case c.broken || len(data) == 0:
		*buffer = nil
	case buffered:
		*buffer = data
	default:
		*buffer = slices.Clone(data)
	}
}

// abandon stops observing the connection.
func (c *Conn) abandon(reason string) {
	c.broken, c.pending = true, nil
	c.observer.MarkIncomplete(fmt.Sprintf("a connection of %s was not followed: %s", c.client, reason))
}

var (
	// essentialKeys are the APIs that affect records, offsets or topics. The checks need all their requests.
	essentialKeys = []kmsg.Key{
		kmsg.Produce, kmsg.Fetch, kmsg.ShareFetch, kmsg.ShareAcknowledge, kmsg.OffsetCommit, kmsg.TxnOffsetCommit, kmsg.EndTxn,
		kmsg.CreateTopics, kmsg.DeleteTopics, kmsg.AlterConfigs, kmsg.IncrementalAlterConfigs,
	}
	// observedKeys adds those that show groups, leaders or timeouts, or identify a client.
	observedKeys = append([]kmsg.Key{
		kmsg.JoinGroup, kmsg.SyncGroup, kmsg.Heartbeat, kmsg.LeaveGroup, kmsg.ConsumerGroupHeartbeat, kmsg.ShareGroupHeartbeat, kmsg.StreamsGroupHeartbeat,
		kmsg.OffsetFetch, kmsg.InitProducerID, kmsg.ApiVersions, kmsg.Metadata,
	}, essentialKeys...)
)

func (c *Conn) onRequest(at time.Duration, frame []byte) {
	r := kbin.Reader{Src: frame}
	key, version, correlation := r.Int16(), r.Int16(), r.Int32()
	if kmsg.Key(key) == kmsg.SASLHandshake && c.process.instance && !c.observer.config.SASL {
		c.observer.MarkIncomplete(c.client + " tried to authenticate with SASL, but the test cluster has no users; " +
			"add `cluster: {sasl: {user: NAME, password: PASSWORD}}` to a services file")
	}
	if r.Ok() && c.process.instance && !c.checkVersion(kmsg.Key(key), version, frame) {
		c.identify("", nil)
		return
	}
	if !r.Ok() || !slices.Contains(observedKeys, kmsg.Key(key)) || c.fromBroker && kmsg.Key(key) != kmsg.Fetch {
		return
	}
	clientID := ""
	if id := r.NullableString(); id != nil {
		clientID = *id
	}
	req := kmsg.RequestForKey(key)
	req.SetVersion(version)
	decoded := version >= 0 && version <= req.MaxVersion() && readBody(&r, req.IsFlexible(), req.ReadFrom)
	c.identify(clientID, req)
	if !decoded {
		if slices.Contains(essentialKeys, kmsg.Key(key)) {
			c.observer.MarkIncomplete(fmt.Sprintf("a %s request of %s could not be decoded", kmsg.NameForKey(key), c.client))
		}
		return
	}
	c.observer.timeouts.observe(req, c.observer.config.Settings)
	c.recordPoll(at, kmsg.Key(key))
	handler := c.dispatch(at, clientID, req)
	c.reportOffsets(at, frame, req)
	var rejection int16
	if kind, ok := eventOf(req); ok {
		e := Event{At: at, Kind: kind}
		if produce, ok := req.(*kmsg.ProduceRequest); ok {
			c.offerErrors(&e, frame, produce, &rejection)
		}
		c.report(e)
	}
	switch {
	case handler == nil:
	case len(c.pending) == pendingMax:
		c.abandon("too many requests await a response")
	default:
		c.pending = append(c.pending, pendingRequest{correlation, key, version, handler, rejection})
	}
}

// identify records the client's library.
func (c *Conn) identify(clientID string, req kmsg.Request) {
	software := c.observer.log.Software
	if versions, ok := req.(*kmsg.ApiVersionsRequest); ok && versions.ClientSoftwareName != "" {
		software[c.client] = versions.ClientSoftwareName
	} else if software[c.client] == "" && !c.fromBroker {
		software[c.client] = clientID
	}
}

// dispatch records a request. It returns the handler of the response, or nil to ignore that. A
// handler must not refer to the request's byte slices, which are the sender's memory.
func (c *Conn) dispatch(at time.Duration, clientID string, req kmsg.Request) responseHandler {
	switch req := req.(type) {
	case *kmsg.ProduceRequest:
		return c.onProduce(at, clientID, req)
	case *kmsg.FetchRequest:
		return c.onFetch(at, req)
	case *kmsg.ShareFetchRequest:
		return c.onShareFetch(at, req)
	case *kmsg.ShareAcknowledgeRequest:
		return c.onShareAcknowledge(acknowledgementsOf(req))
	case *kmsg.OffsetCommitRequest:
		return c.onOffsetCommit(at, req)
	case *kmsg.TxnOffsetCommitRequest:
		return c.onTxnOffsetCommit(at, req)
	case *kmsg.EndTxnRequest:
		return c.onEndTxn(req)
	case *kmsg.JoinGroupRequest:
		return c.onJoinGroup(at, req)
	case *kmsg.SyncGroupRequest:
		return c.onSyncGroup(req.Group, req.MemberID, req.Generation)
	case *kmsg.HeartbeatRequest:
		return c.onHeartbeat(req.Group, req.MemberID)
	case *kmsg.LeaveGroupRequest:
		c.onLeaveGroup(at, req)
	case *kmsg.ConsumerGroupHeartbeatRequest:
		return c.onConsumerHeartbeat(at, req)
	case *kmsg.ShareGroupHeartbeatRequest:
		return c.onShareHeartbeat(at, req)
	case *kmsg.MetadataRequest:
		return handle(c.observer.onMetadata)
	default:
		c.observer.onTopicChange(at, c.client, req)
	}
	return nil
}

func (c *Conn) onResponse(at time.Duration, frame []byte) {
	r := kbin.Reader{Src: frame}
	correlation := r.Int32()
	i := slices.IndexFunc(c.pending, func(p pendingRequest) bool { return p.correlation == correlation })
	if i < 0 || !r.Ok() {
		return
	}
	request := c.pending[i]
	c.pending = slices.Delete(c.pending, i, i+1)
	resp := kmsg.ResponseForKey(request.key)
	resp.SetVersion(request.version)
	if !readBody(&r, resp.IsFlexible(), resp.ReadFrom) {
		c.observer.MarkIncomplete(fmt.Sprintf("a %s response of %s could not be decoded", kmsg.NameForKey(request.key), c.broker))
		return
	}
	if request.rejection != 0 {
		c.rejectResponse(frame, resp.(*kmsg.ProduceResponse), request.rejection)
	}
	request.handler(at, resp)
}

// readBody skips the tagged fields of a flexible header, and reports whether read accepts the rest.
func readBody(r *kbin.Reader, flexible bool, read func([]byte) error) bool {
	if flexible {
		for tags := r.Uvarint(); tags > 0 && r.Ok(); tags-- {
			r.Uvarint()
			r.Span(int(r.Uvarint()))
		}
	}
	return r.Ok() && read(r.Src) == nil
}
