// Package server is the broker's listener. It accepts connections, splits their bytes into
// requests, and sends the responses in request order.
//
// A connection has two goroutines:
//
//	reader:  frame → Parse → queue → Handler.Handle (blocking delays only this connection)
//	writer:  queue → completed calls at its head, in one writev → release
//
// If a response is ready when the handler returns, and no further request has arrived, the reader
// sends as much of it as it can without blocking. No goroutine then has to be woken between a
// request and its response.
//
// A handler can take the produce requests that arrived after its own (Call.Following), so that a
// producer's batches are written together.
//
// A handler that returns immediately and responds later (Produce) is pipelined: the reader
// continues with the next request, and the queue keeps the responses in order. The reader pauses
// when too much is in flight (Config.InFlightMax, Config.QueuedBytesMax) or when a response mutes
// the connection (wire.Response.Mute). TCP flow control then slows the client down.
//
// All connections share a memory budget (Config.Budget). A request that is still arriving waits for
// memory while its bytes stay in the socket, and connections that hold memory without making
// progress are closed (conn.reap). Responses have a separate limit (Config.Unread), so that a client
// that does not read them delays no request of another.
//
// Until a client has completed its TLS handshake and SASL exchange, its connection has tighter
// limits and stays outside the budget: see login.go.
//
// When the client closes its side or sends invalid input, or when the server closes, the connection
// is closed after the responses to all earlier requests. The worst result of any client input is a
// closed connection and one debug log line. Nothing is read while a handler blocks, so a client
// that disconnects during a long poll is noticed only when the response is written.
package server
