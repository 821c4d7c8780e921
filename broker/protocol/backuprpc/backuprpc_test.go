package backuprpc

import (
	"bytes"
	"errors"
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestErrorKeepsCodeAndMessage(t *testing.T) {
	sent := fmt.Errorf("no permission: %w", kerr.ClusterAuthorizationFailed)
	if _, err := Result(Response(nil, sent)); !errors.Is(err, kerr.ClusterAuthorizationFailed) || err.Error() != sent.Error() {
		t.Errorf("Result = %v, want %v", err, sent)
	}
}

func TestRequestThatMovesReplicasIsNoCall(t *testing.T) {
	req := Request(Describe, nil)
	req.Dirs = make([]kmsg.AlterReplicaLogDirsRequestDir, 1)
	if _, _, ok := Of(req); ok {
		t.Error("Of found a call, want none: a read-only client would send the request")
	}
}

func FuzzField(f *testing.F) {
	f.Add([]byte{})
	f.Add([]byte{0, 0, '{', '}'})
	f.Fuzz(func(t *testing.T, content []byte) {
		req, resp := kmsg.NewPtrAlterReplicaLogDirsRequest(), kmsg.NewPtrAlterReplicaLogDirsResponse()
		req.UnknownTags.Set(tag, content)
		resp.UnknownTags.Set(tag, content)
		if op, body, ok := Of(req); ok && !bytes.Equal(field(&Request(op, body).UnknownTags), content) {
			t.Errorf("Of = %d, %x, which does not encode to %x", op, body, content)
		}
		if _, err := Result(resp); errors.Is(err, ErrUnsupported) != (len(content) < 2) {
			t.Errorf("Result of %x = %v, want ErrUnsupported only without an error code", content, err)
		}
	})
}
