//go:build unix

package cluster

import (
	"os"
	"os/user"
	"strconv"
	"syscall"
)

// otherOwner returns the owner of a file if that is not the user of this process.
func otherOwner(name string) (owner string, ok bool) {
	var stat syscall.Stat_t
	if syscall.Stat(name, &stat) != nil || int(stat.Uid) == os.Geteuid() {
		return "", false
	}
	owner = strconv.Itoa(int(stat.Uid))
	if known, err := user.LookupId(owner); err == nil {
		owner = known.Username
	}
	return owner, true
}
