//go:build unix

package kafkaenv

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"odradek/broker/config"
)

// WithOwnerAdvice adds the remedy to err if it reports that the user uid can't access a data
// directory of another user. Directories that were prepared for Kafka's images belong to user 1000
// or 1001.
func WithOwnerAdvice(err error, node config.Node, uid int) error {
	denied, ok := errors.AsType[*fs.PathError](err)
	if !ok || !errors.Is(denied, fs.ErrPermission) {
		return err
	}
	name := denied.Path
	isAffected := func(dir string) bool { return strings.HasPrefix(name+"/", dir+"/") || strings.HasPrefix(dir, name+"/") }
	if !isAffected(node.MetadataDir) && !slices.ContainsFunc(node.LogDirs, isAffected) {
		return err
	}
	var stat syscall.Stat_t
	for syscall.Stat(name, &stat) != nil && name != filepath.Dir(name) {
		name = filepath.Dir(name)
	}
	if int(stat.Uid) == uid {
		return err
	}
	return fmt.Errorf("%w\n%s belongs to user %d, but the node runs as user %d: "+
		`set user: "%[3]d" in the Compose file (docker run --user %[3]d), or run chown -R %[4]d on the mounted directory`, err, name, stat.Uid, uid)
}
