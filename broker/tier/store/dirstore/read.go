package dirstore

import (
	"context"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"os"
	"path"
	"slices"
	"strings"
	"sync"

	"odradek/broker/tier/store"
)

// Get implements store.Store. The file is read by the operation's goroutine and passed through a
// pipe, so that reads end with ctx even if the file system hangs.
func (s *Store) Get(ctx context.Context, key string, offset, length int64) (io.ReadCloser, error) {
	if err := checkKey(key); err != nil {
		return nil, err
	}
	reader, writer := io.Pipe()
	opened := make(chan struct{}) // unbuffered, so that a later result can't be taken for a failure to open
	done := s.start(ctx, func(root *os.Root) error {
		file, size, err := openObject(root, key)
		if err != nil {
			return err
		}
		defer file.Close()
		select {
		case opened <- struct{}{}:
		case <-ctx.Done():
			return ctx.Err()
		}
		defer context.AfterFunc(ctx, func() { writer.CloseWithError(ctx.Err()) })()
		if length < 0 {
			length = size
		}
		writer.CloseWithError(transfer(writer, io.NewSectionReader(file, offset, length)))
		return nil
	})
	select {
	case <-opened:
		return reader, nil
	case err := <-done:
		return nil, err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func openObject(root *os.Root, key string) (file *os.File, size int64, err error) {
	if file, err = root.Open(key); isAbsent(err) {
		return nil, 0, store.ErrNotFound
	} else if err != nil {
		return nil, 0, err
	}
	info, err := file.Stat()
	if err == nil && info.IsDir() {
		err = store.ErrNotFound
	}
	if err != nil {
		file.Close()
		return nil, 0, err
	}
	return file, info.Size(), nil
}

var buffers = sync.Pool{New: func() any { return new([bufferBytes]byte) }}

// transfer copies from to to in large pieces.
func transfer(to io.Writer, from io.Reader) error {
	buffer := buffers.Get().(*[bufferBytes]byte)
	defer buffers.Put(buffer)
	// Hiding a file's ReadFrom method makes io.CopyBuffer use the buffer.
	_, err := io.CopyBuffer(struct{ io.Writer }{to}, from, buffer[:])
	return err
}

// List implements store.Store.
func (s *Store) List(ctx context.Context, prefix string) iter.Seq2[store.Object, error] {
	return func(yield func(store.Object, error) bool) {
		for pending := []string{prefix}; len(pending) > 0; {
			dir := pending[len(pending)-1]
			pending = pending[:len(pending)-1]
			entries, err := s.entries(ctx, dir)
			if err != nil {
				yield(store.Object{}, err)
				return
			}
			for _, entry := range entries {
				if key := dir + entry.Name(); entry.IsDir() {
					pending = append(pending, key+"/")
				} else if !yield(store.Object{Key: key, Size: entry.Size()}, nil) {
					return
				}
			}
		}
	}
}

// Prefixes implements store.Store.
func (s *Store) Prefixes(ctx context.Context, prefix string) (names []string, err error) {
	entries, err := s.entries(ctx, prefix)
	for _, entry := range entries {
		if entry.IsDir() {
			names = append(names, entry.Name())
		}
	}
	slices.Sort(names)
	return names, err
}

// entries returns the objects and directories directly below a prefix.
func (s *Store) entries(ctx context.Context, prefix string) ([]fs.FileInfo, error) {
	if dir, ok := strings.CutSuffix(prefix, "/"); prefix != "" && (!ok || checkKey(dir) != nil) {
		return nil, fmt.Errorf("invalid prefix %q", prefix)
	}
	var entries []fs.FileInfo
	err := s.do(ctx, func(root *os.Root) (err error) {
		entries, err = readDir(root, path.Clean(prefix))
		return err
	})
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(entries, func(entry fs.FileInfo) bool {
		// Only root can read lost+found, which exists if the store has a file system of its own.
		return prefix == "" && (entry.Name() == staging || entry.Name() == "lost+found")
	}), nil
}

// readDir returns the entries of a directory. One that does not exist has none.
func readDir(root *os.Root, name string) (entries []fs.FileInfo, err error) {
	dir, err := root.Open(name)
	if err == nil {
		defer dir.Close()
		entries, err = dir.Readdir(0)
	}
	if isAbsent(err) {
		return nil, nil
	}
	return entries, err
}
