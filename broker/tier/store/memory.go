package store

import (
	"bytes"
	"context"
	"io"
	"iter"
	"slices"
	"strings"
	"sync"
)

// Memory is a Store in memory, for tests and simulations. The zero value is an empty store.
type Memory struct {
	mu      sync.Mutex
	objects map[string][]byte
}

// Put implements Store.
func (m *Memory) Put(ctx context.Context, key string, body io.Reader, size int64) error {
	content := make([]byte, size)
	if _, err := io.ReadFull(body, content); err != nil {
		return err
	}
	return m.set(ctx, key, content)
}

func (m *Memory) set(ctx context.Context, key string, content []byte) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.objects == nil {
		m.objects = map[string][]byte{}
	}
	m.objects[key] = content
	return nil
}

func (m *Memory) content(ctx context.Context, key string) ([]byte, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	content, ok := m.objects[key]
	if !ok && ctx.Err() == nil {
		return nil, ErrNotFound
	}
	return content, ctx.Err()
}

// Get implements Store.
func (m *Memory) Get(ctx context.Context, key string, offset, length int64) (io.ReadCloser, error) {
	content, err := m.content(ctx, key)
	if err != nil {
		return nil, err
	}
	content = content[min(offset, int64(len(content))):]
	if length >= 0 {
		content = content[:min(length, int64(len(content)))]
	}
	return io.NopCloser(bytes.NewReader(content)), nil
}

// Copy implements Store.
func (m *Memory) Copy(ctx context.Context, from, to string) error {
	content, err := m.content(ctx, from)
	if err != nil {
		return err
	}
	return m.set(ctx, to, content)
}

// Delete implements Store.
func (m *Memory) Delete(ctx context.Context, key string) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.objects, key)
	return nil
}

// List implements Store. It yields the objects in the order of their keys.
func (m *Memory) List(ctx context.Context, prefix string) iter.Seq2[Object, error] {
	return func(yield func(Object, error) bool) {
		if err := ctx.Err(); err != nil {
			yield(Object{}, err)
			return
		}
		for _, object := range m.below(prefix) {
			if !yield(object, nil) {
				return
			}
		}
	}
}

// Prefixes implements Store.
func (m *Memory) Prefixes(ctx context.Context, prefix string) ([]string, error) {
	var names []string
	for _, object := range m.below(prefix) {
		if name, _, ok := strings.Cut(object.Key[len(prefix):], "/"); ok {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names), ctx.Err()
}

func (m *Memory) below(prefix string) (objects []Object) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for key, content := range m.objects {
		if strings.HasPrefix(key, prefix) {
			objects = append(objects, Object{key, int64(len(content))})
		}
	}
	slices.SortFunc(objects, func(a, b Object) int { return strings.Compare(a.Key, b.Key) })
	return objects
}
