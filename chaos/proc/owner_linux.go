package proc

import (
	"bufio"
	"fmt"
	"os"
	"strconv"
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

// socketAt returns the inode of the socket that a descriptor of a process refers to, or "".
func socketAt(pid, fd int) string {
	target, _ := os.Readlink(fmt.Sprintf("/proc/%d/fd/%d", pid, fd)) // fails if it is not open
	if inode, ok := strings.CutPrefix(target, "socket:["); ok {
		return strings.TrimSuffix(inode, "]")
	}
	return ""
}

// socketsOf maps the inode of each socket that a process has open to its descriptor.
func socketsOf(pid int) map[string]int {
	sockets := map[string]int{}
	entries, _ := os.ReadDir(fmt.Sprintf("/proc/%d/fd", pid)) // fails if the process has exited
	for _, entry := range entries {
		if fd, err := strconv.Atoi(entry.Name()); err == nil {
			sockets[socketAt(pid, fd)] = fd
		}
	}
	delete(sockets, "")
	return sockets
}
