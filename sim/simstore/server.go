package simstore

import (
	"bufio"
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"sync"
	"time"

	"odradek/broker/tier/store"
	"odradek/chaos"
)

// Server serves a store in memory.
type Server struct {
	// mu orders the changes of objects, and their lines in the journal.
	mu      sync.Mutex
	objects store.Memory
	journal io.Writer
	random  *rand.Rand
	faults  chaos.InForce
	// listings holds all objects as of the start of each stale-list fault, by the fault's index.
	listings map[int][]store.Object
	// storedAt has the time of each object's creation, and acceptedAt that of each node's last request
	// that no fault has rejected.
	storedAt   map[string]time.Time
	acceptedAt map[int]time.Time
}

// NewServer returns an empty store. seed determines which requests its faults affect.
func NewServer(seed uint64, journal io.Writer) *Server {
	return &Server{
		journal: journal, random: chaos.Stream(seed, "store"),
		listings: map[int][]store.Object{}, storedAt: map[string]time.Time{}, acceptedAt: map[int]time.Time{},
	}
}

// Serve handles requests until the listener fails.
func (s *Server) Serve(listener net.Listener) error {
	for {
		conn, err := listener.Accept()
		if err != nil {
			return err
		}
		go s.handle(conn)
	}
}

// handle serves the request of a connection. A complete request is executed even if its client has
// given up meanwhile.
func (s *Server) handle(conn net.Conn) {
	defer conn.Close()
	in := bufio.NewReader(conn)
	var req request
	if readHeader(in, &req) != nil {
		return
	}
	body := make([]byte, req.Size)
	for rest := body; len(rest) > 0; {
		_ = conn.SetReadDeadline(s.patience(req.Node)) // Read notices a closed connection
		n, err := in.Read(rest)
		if rest = rest[n:]; err != nil {
			return
		}
	}
	_ = conn.SetReadDeadline(time.Time{}) // it fails only if the client has left
	e := s.chooseEffects(req)
	time.Sleep(e.delay)
	resp, content := response{Status: statusInternal}, []byte(nil)
	switch {
	case e.hang:
		_, _ = in.ReadByte() // returns when the client closes the connection
		return
	case e.status != 0:
		resp.Status = e.status
	case e.late > 0:
		time.AfterFunc(e.late, func() { s.execute(req, body, e) })
	case e.lostReply:
		s.execute(req, body, e)
	default:
		resp, content = s.execute(req, body, e)
	}
	resp.Size = int64(len(content))
	_ = writeMessage(conn, resp, content) // the client notices a failure
}

// execute applies a request to the objects.
func (s *Server) execute(req request, body []byte, e effects) (resp response, content []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	ctx := context.Background()
	var err error
	switch req.Op {
	case opCopy:
		if body, err = s.read(req.From, 0, -1); err == nil {
			err = s.put(req.Key, body)
		}
	case opPut:
		err = s.put(req.Key, body)
	case opGet:
		if content, err = s.read(req.Key, req.Offset, req.Length); e.corrupt {
			content = s.damage(content)
		}
	case opDelete:
		err = errors.Join(s.objects.Delete(ctx, req.Key), writeChange(s.journal, Change{Key: req.Key, Deleted: true}))
	case opList:
		resp.Objects = s.listFor(req)
	case opPrefixes:
		resp.Names, err = s.objects.Prefixes(ctx, req.Key)
	}
	switch {
	case err == nil:
		resp.Status = statusOK
	case errors.Is(err, store.ErrNotFound):
		resp.Status = statusNotFound
	default:
		resp.Status = statusInternal
	}
	return resp, content
}

func (s *Server) put(key string, content []byte) error {
	s.storedAt[key] = time.Now()
	return errors.Join(store.PutBytes(context.Background(), &s.objects, key, content), writeChange(s.journal, Change{Key: key, Content: content}))
}

// read returns a copy of a range of an object.
func (s *Server) read(key string, offset, length int64) ([]byte, error) {
	body, err := s.objects.Get(context.Background(), key, offset, length)
	if err != nil {
		return nil, err
	}
	defer body.Close()
	return io.ReadAll(body)
}

func (s *Server) list(prefix string) (objects []store.Object) {
	for object := range s.objects.List(context.Background(), prefix) { // fails only if its context is done
		objects = append(objects, object)
	}
	return objects
}
