package vitals

import (
	"context"
	"errors"
	"io"
	"slices"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/protocol/link"
	"odradek/broker/protocol/private"
	"odradek/broker/wire"
)

// provenPatiences is for how many times health.Patience a connection that has worked may be silent,
// while no new one works.
const provenPatiences = 6

var errMisaddressed = errors.New("another node responds at its address: correct its advertised.listeners")

// peer is one process of another broker. Monitor.mu guards its fields.
type peer struct {
	history
	id      int32
	epoch   int64
	address string
	link    *link.Link // nil before the first response, and while a ping uses it
	pinging bool
	dialing bool // see startDial
	// redial makes pings use new connections until one works, as a fetcher that has failed must.
	redial bool
	// identifies is set once the peer has shown that it checks a request's node ID (KIP-1242). Only
	// the running ping uses it.
	identifies bool
	pong
}

// pong is the result of a ping.
type pong struct {
	err error
	// fencedIn is the version of the peer's metadata if this node is fenced there, and otherwise 0.
	fencedIn uint64
	// throttledUntil is when the peer will read the next request, if a quota delays that.
	throttledUntil time.Time
}

// refuses reports whether the peer's machine has refused or closed the last ping's connection. A process
// that can't register closes them.
func (p *peer) refuses() bool {
	return errors.Is(p.err, syscall.ECONNREFUSED) || errors.Is(p.err, syscall.ECONNRESET) || errors.Is(p.err, io.EOF)
}

func (p *peer) disconnect() {
	if p.link != nil {
		go p.link.Close() // with TLS, it writes
		p.link = nil
	}
}

// startPing pings a peer in the background. m.mu is held.
func (m *Monitor) startPing(ctx context.Context, p *peer, checkFenced bool) {
	l := p.link
	if l == nil || p.redial || time.Now().Before(p.throttledUntil) {
		l = m.newLink(p)
	} else {
		p.link = nil
	}
	p.pinging = true
	m.pings.Go(func() {
		var result pong
		proven := l.Conn()
		err := l.Use(ctx, p.address, func(conn *wire.Conn) error {
			result = m.ping(p, checkFenced, func(req kmsg.Request, resp kmsg.Response) error {
				if conn == proven {
					return l.Await(ctx, req, resp, m.patience/3, provenPatiences*m.patience)
				}
				return l.Await(ctx, req, resp, l.DialTimeout, l.DialTimeout)
			})
			return result.err
		})
		if err != nil {
			l.Close()
			result = pong{err: err}
		}
		m.mu.Lock()
		defer m.mu.Unlock()
		p.pong, p.pinging = result, false
		if err == nil {
			p.disconnect()
			p.link, p.redial = l, p.redial && l.Conn() == proven
		}
		if m.peers[p.id] != p {
			p.disconnect()
		}
	})
}

func (m *Monitor) newLink(p *peer) *link.Link {
	return &link.Link{
		Net: m.cfg.Net, ClientID: private.Ping.ClientID(m.cfg.NodeID),
		DialTimeout: m.patience * 7 / 8, // just before a tick, which retries
		OnStuck: func(err error) {
			m.mu.Lock()
			defer m.mu.Unlock()
			p.pong = pong{err: err}
		},
	}
}

func (m *Monitor) ping(p *peer, checkFenced bool, send func(kmsg.Request, kmsg.Response) error) (result pong) {
	req, resp, sentAt := link.Ping(), kmsg.NewPtrApiVersionsResponse(), time.Now()
	if p.identifies {
		req.Version, req.ClusterID, req.NodeID = 5, &m.cfg.Controller.Image().ClusterID, p.id
	}
	if err := send(req, resp); err != nil {
		return pong{err: err}
	}
	if resp.ErrorCode == kerr.RebootstrapRequired.Code {
		return pong{err: errMisaddressed}
	}
	p.identifies = slices.ContainsFunc(resp.ApiKeys, func(k kmsg.ApiVersionsResponseApiKey) bool { return k.ApiKey == req.Key() && k.MaxVersion >= 5 })
	m.mu.Lock()
	p.roundTrip = max(time.Since(sentAt), 1)
	p.responded(p.roundTrip)
	m.mu.Unlock()
	result.throttledUntil = time.Now().Add(time.Duration(resp.ThrottleMillis) * time.Millisecond)

	image, version := m.cfg.Controller.Image(), resp.FinalizedFeaturesEpoch
	if !checkFenced || version <= int64(image.Version) {
		return result
	}
	query, listed := kmsg.NewPtrMetadataRequest(), kmsg.NewPtrMetadataResponse()
	query.Version, query.Topics = 9, []kmsg.MetadataRequestTopic{}
	isSelf := func(b kmsg.MetadataResponseBroker) bool { return b.NodeID == m.cfg.NodeID }
	if result.err = send(query, listed); result.err == nil && listed.ClusterID != nil && *listed.ClusterID == image.ClusterID &&
		!slices.ContainsFunc(listed.Brokers, isSelf) {
		result.fencedIn = uint64(version)
	}
	return result
}
