package store

import (
	"bytes"
	"context"
	"fmt"
	"io"
)

// PutBytes stores content as an object.
func PutBytes(ctx context.Context, s Store, key string, content []byte) error {
	if err := s.Put(ctx, key, bytes.NewReader(content), int64(len(content))); err != nil {
		return fmt.Errorf("put %s: %w", key, err)
	}
	return nil
}

// GetBytes returns the content of an object that has at most sizeMax bytes.
func GetBytes(ctx context.Context, s Store, key string, sizeMax int64) ([]byte, error) {
	body, err := s.Get(ctx, key, 0, -1)
	if err != nil {
		return nil, fmt.Errorf("get %s: %w", key, err)
	}
	defer body.Close()
	content, err := io.ReadAll(io.LimitReader(body, sizeMax+1))
	if err != nil {
		return nil, fmt.Errorf("get %s: %w", key, err)
	}
	if int64(len(content)) > sizeMax {
		return nil, fmt.Errorf("get %s: the object is larger than %d bytes", key, sizeMax)
	}
	return content, nil
}

// GetRange fills buf from position offset of an object.
func GetRange(ctx context.Context, s Store, key string, offset int64, buf []byte) error {
	body, err := s.Get(ctx, key, offset, int64(len(buf)))
	if err == nil {
		defer body.Close()
		_, err = io.ReadFull(body, buf)
	}
	if err != nil {
		return fmt.Errorf("get %d bytes at %d of %s: %w", len(buf), offset, key, err)
	}
	return nil
}

// Sizes returns the sizes of the objects below prefix, by key.
func Sizes(ctx context.Context, s Store, prefix string) (map[string]int64, error) {
	sizes := map[string]int64{}
	for object, err := range s.List(ctx, prefix) {
		if err != nil {
			return nil, fmt.Errorf("list %s: %w", prefix, err)
		}
		sizes[object.Key] = object.Size
	}
	return sizes, nil
}
