package proc

import (
	"bufio"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// canIdentifyOwners reports whether this system can map a connection to its process.
const canIdentifyOwners = true

// inodeOf returns the inode of the connected socket with the given local and remote ports, or "" if
// the kernel has none. The tables in /proc are only a fallback: each read costs milliseconds, and
// clients reconnect dozens of times per second while brokers are down. Java connects to IPv4
// addresses through IPv6 sockets, which have a table of their own.
func inodeOf(local, remote int) string {
	if hasSockDiag() {
		return queryInode(local, remote)
	}
	if inode := findInode("/proc/net/tcp", local, remote); inode != "" {
		return inode
	}
	return findInode("/proc/net/tcp6", local, remote)
}

// findInode searches one table of sockets. It skips closed connections that used the ports earlier,
// which remain in the table with inode 0 (TIME_WAIT).
func findInode(table string, local, remote int) string {
	file, err := os.Open(table)
	if err != nil {
		return ""
	}
	defer file.Close()
	localSuffix, remoteSuffix := fmt.Sprintf(":%04X", local), fmt.Sprintf(":%04X", remote)
	for lines := bufio.NewScanner(file); lines.Scan(); {
		// sl local_address rem_address st … uid timeout inode (proc(5))
		fields := strings.Fields(lines.Text())
		if len(fields) > 9 && strings.HasSuffix(fields[1], localSuffix) && strings.HasSuffix(fields[2], remoteSuffix) && fields[9] != "0" {
			return fields[9]
		}
	}
	return ""
}

// owns reports whether a process has a socket open.
func owns(pid int, inode string) bool {
	dir := fmt.Sprintf("/proc/%d/fd", pid)
	entries, err := os.ReadDir(dir)
	if err != nil {
		return false
	}
	for _, entry := range entries {
		if target, err := os.Readlink(filepath.Join(dir, entry.Name())); err == nil && target == "socket:["+inode+"]" {
			return true
		}
	}
	return false
}
