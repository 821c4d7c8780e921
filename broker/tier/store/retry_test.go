package store_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"testing"
	"testing/iotest"
	"testing/synctest"

	"odradek/broker/base/testutil"
	"odradek/broker/tier/store"
)

var errReset = errors.New("connection reset")

// interrupting is a store whose downloads fail with err if they are longer than limit.
type interrupting struct {
	store.Memory
	limit, requests int
	err             error
}

func (s *interrupting) Get(ctx context.Context, key string, offset, length int64) (io.ReadCloser, error) {
	s.requests++
	body, err := s.Memory.Get(ctx, key, offset, length)
	if err != nil {
		return nil, err
	}
	content, err := io.ReadAll(body)
	var reader io.Reader = bytes.NewReader(content)
	if len(content) > s.limit {
		reader = io.MultiReader(bytes.NewReader(content[:s.limit]), iotest.ErrReader(s.err))
	}
	return io.NopCloser(iotest.DataErrReader(reader)), err
}

func TestDownloadsResumeWhileTheyMakeProgress(t *testing.T) {
	for _, test := range []struct {
		offset, length  int64
		limit, requests int
		cause, err      error
		want            string
	}{
		{length: -1, limit: 1, cause: errReset, requests: 10, want: "0123456789"},
		{offset: 2, length: 5, limit: 2, cause: errReset, requests: 3, want: "23456"},
		{length: -1, cause: errReset, requests: 5, err: errReset},
		{length: -1, cause: store.ErrCorrupt, requests: 1, err: store.ErrCorrupt},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := &interrupting{limit: test.limit, err: test.cause}
			testutil.Must(t, store.PutBytes(t.Context(), s, "a", []byte("0123456789")))
			body, err := store.WithRetries(s).Get(t.Context(), "a", test.offset, test.length)
			testutil.Must(t, err)
			defer body.Close()
			if got, err := io.ReadAll(body); string(got) != test.want || !errors.Is(err, test.err) || s.requests != test.requests {
				t.Errorf("read %q with error %v in %d requests, want %+v", got, err, s.requests, test)
			}
		})
	}
}
