// Package simstore is the object store of a simulation. Its [Server] runs on a simulated machine,
// and brokers reach it with a [Client] over the simulated network, so network faults apply to it.
// The server injects the store faults of a plan (package chaos), and writes every change of its
// content to a journal, from which the simulator's checks keep a copy ([JournalReader]).
//
// Each request uses a new connection. A request and a response are one line of JSON each, followed
// by Size bytes of content.
package simstore

import (
	"bufio"
	"encoding/json"
	"io"

	"odradek/broker/tier/store"
)

// The operations. Faults select them by these names (chaos.StoreOps), where opPut includes opCopy,
// and opList includes opPrefixes.
const (
	opPut      = "put"
	opGet      = "get"
	opCopy     = "copy"
	opDelete   = "delete"
	opList     = "list"
	opPrefixes = "prefixes"
)

// The statuses of a response, as in HTTP. A fault may return others.
const (
	statusOK        = 200
	statusForbidden = 403
	statusNotFound  = 404
	statusInternal  = 500
	statusSlowDown  = 503
)

type request struct {
	Op   string `json:"op"`
	Node int    `json:"node,omitempty"`
	// Key is the prefix of a listing, and the destination of a copy.
	Key    string `json:"key"`
	From   string `json:"from,omitempty"`
	Offset int64  `json:"offset,omitempty"`
	Length int64  `json:"length,omitempty"`
	Size   int64  `json:"size,omitempty"`
}

type response struct {
	Status  int            `json:"status"`
	Objects []store.Object `json:"objects,omitempty"`
	Names   []string       `json:"names,omitempty"`
	Size    int64          `json:"size,omitempty"`
}

// writeMessage writes a request or response with its content, in one call.
func writeMessage(w io.Writer, header any, content []byte) error {
	line, err := json.Marshal(header)
	if err != nil {
		return err
	}
	_, err = w.Write(append(append(line, '\n'), content...))
	return err
}

func readHeader(r *bufio.Reader, header any) error {
	line, err := r.ReadBytes('\n')
	if err != nil {
		return err
	}
	return json.Unmarshal(line, header)
}
