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
// producer's batches are written together. The requests of a busy producer with small batches for many
// partitions wait up to 64 ms for that if the nodes are busy: see linger.go.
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
//
// # Unread responses
//
// Beyond Config.Unread, connections of the user who holds the most are closed, starting with the
// one that has gone longest without reading. Clients without a login count as one user. A dedicated
// inter-broker listener has a separate limit. These do not count: records that are sent from files,
// connections that hold at most 64 KiB, and each user's largest response, so that a response of any
// size can be delivered. When half of the limit is in use, users who hold part of it get tiered
// records of one partition per fetch.
//
// While more than half of the request budget is in use, a connection is also closed if it holds
// requests and its client has stopped reading.
//
// # Limits before authentication
//
//	time                        30 seconds, also to re-authenticate; 5 on the controller port
//	TLS handshake               64 KiB
//	request size                16 KiB, or sasl.server.max.receive.size for an OAuth token
//	requests                    16, including ApiVersions
//	bytes of all such requests  16 MiB
//	connections                 1,024; 128 on the controller port
//	log lines about rejections  10 in 10 seconds, and the rest at DEBUG
//
// When the connections or max.connections run out, new connections wait, and only logins that make
// no progress are closed (logins.Table.Evict). When the bytes run out, a large login of the host that
// has sent the most is closed.
//
// In all log records, a value is shortened to 2 KiB, and the audit log's denials of User:ANONYMOUS
// have the same rate limit as rejections.
package server
