package controller

import (
	"bufio"
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/protocol/errorresponse"
)

// responsesQueuedMax limits the unsent responses per connection. A node that stops reading is
// disconnected.
const responsesQueuedMax = 4096

// serverConn is an incoming connection for controller requests. Its requests run concurrently.
type serverConn struct {
	conn   net.Conn
	out    chan []byte
	once   sync.Once
	closed chan struct{}
	// reset means that the peer reset the connection instead of closing it.
	reset atomic.Bool
}

// serve handles a connection's requests until it closes.
func (c *Controller) serve(conn net.Conn) {
	s := &serverConn{conn: conn, out: make(chan []byte, responsesQueuedMax), closed: make(chan struct{})}
	go s.write()
	defer c.connectionClosed(s)
	defer s.close()
	r := bufio.NewReader(conn)
	for {
		b, err := readFrame(r)
		if err != nil {
			s.reset.Store(errors.Is(err, syscall.ECONNRESET))
			return
		}
		f, err := parseRequest(b)
		if err != nil {
			return
		}
		if err := c.serveOne(s, f); err != nil {
			return
		}
	}
}

func (c *Controller) serveOne(s *serverConn, f requestFrame) error {
	if f.key == helloKey {
		self := c.hello()
		s.send(&responseFrame{correlation: f.correlation, body: self.append(nil)})
		return nil
	}
	if voters := c.configuredVoters(); f.key == votersKey && len(voters) > 0 {
		s.send(&responseFrame{correlation: f.correlation, body: appendVoters(nil, voters)})
		return nil
	}
	if f.key == witnessKey {
		node, incarnation, err := parseWitness(f.body)
		if err == nil {
			go func() {
				s.send(&responseFrame{correlation: f.correlation, body: []byte{byte(c.witness(node, incarnation))}})
			}()
		}
		return err
	}
	if f.key == bootstrapKey {
		view := c.bootstrapView()
		s.send(&responseFrame{correlation: f.correlation, body: view.append(nil)})
		return nil
	}
	if f.key == surveyKey {
		return c.handleSurvey(s, f)
	}
	if f.key == mutationKey {
		return c.handleMutation(s, f)
	}
	if f.key == diskProbeKey {
		go c.handleDiskProbe(s, f)
		return nil
	}
	if f.key == kmsg.DescribeLogDirs.Int16() {
		go c.handleLogDirs(s, f)
		return nil
	}
	req, err := decodeRequest(f)
	if err != nil {
		return err
	}
	if req == nil {
		s.send(&responseFrame{correlation: f.correlation, status: statusUnsupported})
		return nil
	}
	c.detectCluster(req)
	c.submit(&pending{req: req, conn: s, done: func(resp kmsg.Response, version uint64, err error) {
		reply := &responseFrame{correlation: f.correlation, metadata: version}
		if errors.Is(err, errUnsupported) || errors.Is(err, errRejectedDecision) {
			reply.status = statusUnsupported
		} else if err != nil {
			reply.status, reply.leader = statusNotController, c.raft.LeaderAddress()
		} else {
			errorresponse.Finish(resp, nil)
			reply.body = resp.AppendTo(nil)
		}
		s.send(reply)
	}})
	return nil
}

// send queues a response. It never blocks.
func (s *serverConn) send(f *responseFrame) {
	select {
	case s.out <- f.append(nil):
	default:
		s.close()
	}
}

func (s *serverConn) write() {
	for {
		select {
		case b := <-s.out:
			if _, err := s.conn.Write(b); err != nil {
				s.close()
				return
			}
		case <-s.closed:
			return
		}
	}
}

func (s *serverConn) close() {
	s.once.Do(func() {
		close(s.closed)
		s.conn.Close()
	})
}
