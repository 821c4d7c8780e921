//go:build unix

package kafkaenv

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"testing"
)

func TestDirectoryOfAnotherUserGetsAdvice(t *testing.T) {
	root, owner := t.TempDir(), os.Geteuid()
	static, _, _ := load(t, "", "KAFKA_LOG_DIRS="+root+"/kafka/data")
	advice := fmt.Sprintf(`%s belongs to user %d, but the node runs as user %d: set user: "%[2]d"`, root, owner, owner+1)
	for _, c := range []struct {
		path  string
		cause error
		uid   int
		want  bool
	}{
		{"/kafka", fs.ErrPermission, owner + 1, true},
		{"/kafka/data/.lock", fs.ErrPermission, owner + 1, true},
		{"/kafka/data/.lock", fs.ErrPermission, owner, false},
		{"/kafka/data/.lock", fs.ErrNotExist, owner + 1, false},
		{"/node.jks", fs.ErrPermission, owner + 1, false},
	} {
		err := WithOwnerAdvice(&fs.PathError{Op: "open", Path: root + c.path, Err: c.cause}, static.Node(), c.uid)
		if text := err.Error(); !errors.Is(err, c.cause) || strings.Contains(text, advice) != c.want || strings.Contains(text, "chown") != c.want {
			t.Errorf("user %d: got %q, want the cause, and advice: %v", c.uid, err, c.want)
		}
	}
}
