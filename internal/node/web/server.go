// Package web implements a node's HTTP port, which serves metrics, health checks, the schema
// registry and the console.
//
// Every request passes through a [Gate], which enforces the [Access] that its [Route] declares. A
// handler for authenticated clients gets the client from [VisitorOf] and checks the cluster's ACLs
// with [Visitor.May]. It accesses the cluster as a Kafka client with [ClientOptions].
//
// The package runs only on real machines and is not part of simulations.
package web

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"time"
)

// These limits bound the memory and time that a connection can use, because anyone who can reach
// the port can connect. A handler that needs longer for a response extends its deadline with
// http.ResponseController.
const (
	headerBytesMax = 64 << 10 // enough for a token with 500 groups
	urlBytesMax    = 16 << 10
	readTimeout    = 10 * time.Second
	writeTimeout   = time.Minute
	idleTimeout    = 2 * time.Minute
	// unreadBytesMax limits the responses that clients have not read; see package unread. They are
	// written in pieces of writePieceBytes, so that a slow client shows progress.
	unreadBytesMax  = 64 << 20
	writePieceBytes = 256 << 10
)

// Server serves a handler until Close.
type Server struct {
	http http.Server
	done chan error
}

// Serve starts serving a handler on a listener, and takes ownership of the listener. When
// connectionsMax connections are open, a new connection evicts an existing one, so that health
// checks always get a response.
func Serve(listener net.Listener, handler http.Handler, connectionsMax int, logger *slog.Logger) *Server {
	s := &Server{done: make(chan error, 1)}
	s.http = http.Server{
		Handler: limitURL(handler), ErrorLog: slog.NewLogLogger(logger.Handler(), slog.LevelDebug),
		ReadTimeout: readTimeout, WriteTimeout: writeTimeout, IdleTimeout: idleTimeout, MaxHeaderBytes: headerBytesMax,
		ConnContext: func(ctx context.Context, c net.Conn) context.Context { return context.WithValue(ctx, connKey{}, c) },
	}
	go func() { s.done <- s.http.Serve(limit(listener, connectionsMax)) }()
	return s
}

func limitURL(handler http.Handler) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if len(r.RequestURI) > urlBytesMax {
			http.Error(w, "The URL is too long.", http.StatusRequestURITooLong)
			return
		}
		handler.ServeHTTP(w, r)
	}
}

// Close closes the listener and all connections.
func (s *Server) Close() error {
	err := s.http.Close()
	if served := <-s.done; !errors.Is(served, http.ErrServerClosed) {
		err = errors.Join(err, served)
	}
	return err
}

type connKey struct{}

// connOf returns the connection of a request, or nil if the request did not come from a [Server].
func connOf(r *http.Request) *conn {
	c, _ := r.Context().Value(connKey{}).(*conn)
	return c
}
