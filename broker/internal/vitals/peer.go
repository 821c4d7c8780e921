package vitals

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/wire"
)

var errMisaddressed = errors.New("another node responds at its address: correct its advertised.listeners")

// peer is one process of another broker. Monitor.mu guards its fields.
type peer struct {
	link
	id      int32
	epoch   int64
	address string
	conn    *wire.Conn // nil while a ping uses it
	pinging bool
	// redial makes the next ping use a new connection, as a fetcher that has failed must.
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

func (p *peer) disconnect() {
	if p.conn != nil {
		go p.conn.Close() // with TLS, it writes
		p.conn = nil
	}
}

// startPing sends ApiVersions in the background, which every release serves without a permission or its
// disk. m.mu is held.
func (m *Monitor) startPing(ctx context.Context, p *peer, checkFenced bool) {
	if p.redial || time.Now().Before(p.throttledUntil) {
		p.disconnect()
	}
	conn := p.conn
	p.conn, p.pinging, p.redial = nil, true, false
	m.pings.Go(func() {
		var result pong
		if conn != nil {
			conn.LimitSilence(m.patience / 3)
			result = m.ping(ctx, p, conn, checkFenced)
		}
		if conn == nil || result.err != nil {
			ctx, cancel := context.WithTimeout(ctx, m.patience*7/8) // just before a tick, which retries
			defer cancel()
			if conn, result.err = wire.Dial(ctx, m.cfg.Net, p.address, fmt.Sprintf("odradek-node-%d", m.cfg.NodeID)); result.err == nil {
				result = m.ping(ctx, p, conn, checkFenced)
			}
		}
		m.mu.Lock()
		defer m.mu.Unlock()
		if p.pong, p.pinging = result, false; result.err == nil {
			p.conn = conn
		}
		if m.peers[p.id] != p {
			p.disconnect()
		}
	})
}

// ping closes the connection if it fails.
func (m *Monitor) ping(ctx context.Context, p *peer, conn *wire.Conn, checkFenced bool) (result pong) {
	defer func() {
		if result.err != nil {
			conn.Close()
		}
	}()
	req, resp, sentAt := kmsg.NewPtrApiVersionsRequest(), kmsg.NewPtrApiVersionsResponse(), time.Now()
	req.Version, req.ClientSoftwareName, req.ClientSoftwareVersion = 3, "odradek", "node"
	if p.identifies {
		req.Version, req.ClusterID, req.NodeID = 5, &m.cfg.Controller.Current().ClusterID, p.id
	}
	if err := conn.DoInto(ctx, req, resp); err != nil {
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

	image, version := m.cfg.Controller.Current(), resp.FinalizedFeaturesEpoch
	if !checkFenced || version <= int64(image.Version) {
		return result
	}
	query, listed := kmsg.NewPtrMetadataRequest(), kmsg.NewPtrMetadataResponse()
	query.Version, query.Topics = 9, []kmsg.MetadataRequestTopic{}
	isSelf := func(b kmsg.MetadataResponseBroker) bool { return b.NodeID == m.cfg.NodeID }
	if result.err = conn.DoInto(ctx, query, listed); result.err == nil && listed.ClusterID != nil && *listed.ClusterID == image.ClusterID &&
		!slices.ContainsFunc(listed.Brokers, isSelf) {
		result.fencedIn = uint64(version)
	}
	return result
}
