package simstore

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"iter"
	"net"

	"odradek/broker/tier/store"
)

// Client implements store.Store with requests to a [Server].
type Client struct {
	// Dial opens a connection to the server.
	Dial func(context.Context) (net.Conn, error)
	// Node is the number of the node that the client runs on, which decides what faults apply to it.
	// It is 0 on other machines.
	Node int
}

// Put implements store.Store.
func (c *Client) Put(ctx context.Context, key string, body io.Reader, size int64) error {
	checked := store.NewBody(body, size)
	_, _, err := c.call(ctx, request{Op: opPut, Key: key, Size: size}, checked)
	return cmp.Or(checked.Release(), err)
}

// Get implements store.Store.
func (c *Client) Get(ctx context.Context, key string, offset, length int64) (io.ReadCloser, error) {
	_, content, err := c.call(ctx, request{Op: opGet, Key: key, Offset: offset, Length: length}, nil)
	if err != nil {
		return nil, err
	}
	return io.NopCloser(bytes.NewReader(content)), nil
}

// Copy implements store.Store.
func (c *Client) Copy(ctx context.Context, from, to string) error {
	_, _, err := c.call(ctx, request{Op: opCopy, Key: to, From: from}, nil)
	return err
}

// Delete implements store.Store.
func (c *Client) Delete(ctx context.Context, key string) error {
	_, _, err := c.call(ctx, request{Op: opDelete, Key: key}, nil)
	return err
}

// List implements store.Store.
func (c *Client) List(ctx context.Context, prefix string) iter.Seq2[store.Object, error] {
	return func(yield func(store.Object, error) bool) {
		resp, _, err := c.call(ctx, request{Op: opList, Key: prefix}, nil)
		if err != nil {
			yield(store.Object{}, err)
			return
		}
		for _, object := range resp.Objects {
			if !yield(object, nil) {
				return
			}
		}
	}
}

// Prefixes implements store.Store.
func (c *Client) Prefixes(ctx context.Context, prefix string) ([]string, error) {
	resp, _, err := c.call(ctx, request{Op: opPrefixes, Key: prefix}, nil)
	return resp.Names, err
}

// call sends a request, and returns the response with its content if its status is statusOK.
func (c *Client) call(ctx context.Context, req request, body io.Reader) (response, []byte, error) {
	if err := ctx.Err(); err != nil {
		return response{}, nil, err
	}
	req.Node = c.Node
	resp, content, err := c.exchange(ctx, req, body)
	switch {
	case err != nil && ctx.Err() != nil:
		err = ctx.Err()
	case err != nil:
		// The cause is not wrapped, so that a closed connection is not mistaken for the end of an
		// object.
		err = fmt.Errorf("%s request to the store: %v", req.Op, err)
	case resp.Status == statusNotFound:
		err = store.ErrNotFound
	case resp.Status != statusOK:
		err = fmt.Errorf("%s request to the store: status %d", req.Op, resp.Status)
	}
	return resp, content, err
}

func (c *Client) exchange(ctx context.Context, req request, body io.Reader) (resp response, content []byte, err error) {
	conn, err := c.Dial(ctx)
	if err != nil {
		return resp, nil, err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	if err := writeMessage(conn, req, nil); err != nil {
		return resp, nil, err
	}
	if req.Size > 0 { // the body is read while the request is open, as by an HTTP client
		if _, err := io.CopyN(conn, body, req.Size); err != nil {
			return resp, nil, err
		}
	}
	in := bufio.NewReader(conn)
	if err := readHeader(in, &resp); err != nil {
		return resp, nil, err
	}
	content = make([]byte, resp.Size)
	_, err = io.ReadFull(in, content)
	return resp, content, err
}
