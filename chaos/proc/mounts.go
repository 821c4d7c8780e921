package proc

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strconv"
)

// mountsScript mounts the resolver's files from the directory $1, and a new file system at $2, unless
// they are empty. It then passes each line of its input to fsfreeze, and confirms each step with a line.
//
// fsfreeze acts on whichever file system contains its argument. The working directory, unlike a path,
// stays on the new one even if the mount point is deleted.
const mountsScript = `set -e
trap '' HUP INT TERM PIPE
if [ "$1" ]; then
	mount --bind "$1/resolv.conf" /etc/resolv.conf
	[ ! -e /etc/nsswitch.conf ] || mount --bind "$1/nsswitch.conf" /etc/nsswitch.conf
fi
if [ "$2" ]; then
	mkdir "$2"
	truncate -s 8G "$2.img"
	mkfs.ext4 -q "$2.img" >&2
	mount -o loop,noatime "$2.img" "$2"
	cd "$2"
	trap 'fsfreeze --unfreeze . 2>/dev/null || true' EXIT
fi
echo
while read -r action && [ "$2" ]; do
	fsfreeze "$action" .
	echo
done`

// mounts is a node's private mount namespace, for the faults of name servers and file systems. A shell
// holds it. Like the watchdog, the shell reads from a pipe, so it thaws the file system even if this
// process is killed. The kernel removes the mounts and the loop device with their last process.
type mounts struct {
	launcher []string // precedes a command that is to run in the namespace, with the same PID

	shell  *exec.Cmd
	input  io.WriteCloser
	output *bufio.Reader
	stderr bytes.Buffer
	frozen bool
}

// newMounts creates a namespace. Its arguments are those of mountsScript.
func newMounts(resolverDir, volume string) (*mounts, error) {
	workDir, err := os.Getwd()
	if err != nil {
		return nil, err
	}
	m := &mounts{shell: exec.Command("unshare", "--mount", "--propagation", "private", "sh", "-c", mountsScript, "sh", resolverDir, volume)}
	m.shell.Stderr, m.shell.SysProcAttr = &m.stderr, ownGroup()
	if m.input, err = m.shell.StdinPipe(); err != nil {
		return nil, err
	}
	output, err := m.shell.StdoutPipe()
	if err != nil {
		return nil, err
	}
	m.output = bufio.NewReader(output)
	if err = m.shell.Start(); err == nil {
		err = m.awaitStep()
	}
	if err != nil {
		return nil, fmt.Errorf("create a mount namespace (requires root and util-linux; hung-disk also requires mkfs.ext4 and loop devices): %w", err)
	}
	m.launcher = []string{"nsenter", "--mount", "--target", strconv.Itoa(m.shell.Process.Pid), "sh", "-c", `cd "$0" && exec "$@"`, workDir}
	return m, nil
}

func (m *mounts) command(words ...string) *exec.Cmd {
	return exec.Command(m.launcher[0], slices.Concat(m.launcher[1:], words)...)
}

func (m *mounts) awaitStep() error {
	if _, err := m.output.ReadString('\n'); err != nil {
		m.close()
		return fmt.Errorf("%v: %s", m.shell.ProcessState, bytes.TrimSpace(m.stderr.Bytes()))
	}
	return nil
}

// setFrozen blocks or resumes all writes to the file system.
func (m *mounts) setFrozen(frozen bool) error {
	if frozen == m.frozen {
		return nil
	}
	action := "--unfreeze"
	if m.frozen = frozen; frozen {
		action = "--freeze"
	}
	_, _ = fmt.Fprintln(m.input, action) // awaitStep reports why the shell has exited
	return m.awaitStep()
}

// close thaws the file system. Running processes keep their mounts.
func (m *mounts) close() {
	_ = m.input.Close()
	_ = m.shell.Wait() // a failure was reported by its step
}
