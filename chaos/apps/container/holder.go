package container

import (
	"bytes"
	"debug/elf"
	"fmt"
	"io"
	"net"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"time"
)

// HoldCommand is the hidden subcommand of odradek that calls Hold.
const HoldCommand = "container-network"

// The mounts of the container that holds a network.
const (
	holderProgram   = "/.odradek/program"
	holderLibraries = "/.odradek/lib"
	holderSocket    = "/.odradek/socket"
	holderDir       = "/.odradek/dir"
)

// startHolder starts the container that holds the network of another, and returns the connection to it.
// It uses the same image, so that no other has to be pulled.
func (e *Engine) startHolder(name string, spec Spec) (*net.UnixConn, error) {
	socket := filepath.Join(e.dir, strconv.Itoa(len(e.containers)))
	listener, err := net.ListenUnix("unixpacket", &net.UnixAddr{Name: socket})
	if err != nil {
		return nil, err
	}
	defer listener.Close()
	loader, err := dynamicLoader(e.program)
	if err != nil {
		return nil, err
	}
	args := []string{
		"--user=0", "--env=LD_PRELOAD=", "--hostname=" + spec.Name, "--add-host=" + spec.Name + ":127.0.0.1",
		mount(e.program, holderProgram) + readOnly, mount(socket, holderSocket), mount(spec.Dir, holderDir),
	}
	for _, host := range spec.Hosts {
		args = append(args, "--add-host="+host)
	}
	command := []string{holderProgram, HoldCommand}
	if loader != "" { // The image may have another C library, or none.
		args = append(args, mount(filepath.Dir(loader), holderLibraries)+readOnly)
		command = append([]string{holderLibraries + "/" + filepath.Base(loader), "--library-path", holderLibraries}, command...)
	}
	const hint = "create its network, for which the engine must run on this machine and share its files"
	if err := e.create(name, "none", slices.Concat(args, []string{"--entrypoint=" + command[0], "--", spec.Image}, command[1:])); err != nil {
		return nil, fmt.Errorf("%s: %w", hint, err)
	}
	if _, err := e.run("start", name); err != nil {
		return nil, fmt.Errorf("%s: %w", hint, err)
	}
	_ = listener.SetDeadline(time.Now().Add(commandMax / 2)) // fails only if it is closed
	conn, err := listener.AcceptUnix()
	if err != nil {
		log, _ := exec.Command(Client, "logs", name).CombinedOutput() // its own error is as informative
		return nil, fmt.Errorf("%s: %w: %s", hint, err, bytes.TrimSpace(log))
	}
	return conn, nil
}

// dynamicLoader returns the path of a program's loader, which is next to the C library, or "" if the
// program is linked statically.
func dynamicLoader(program string) (string, error) {
	file, err := elf.Open(program)
	if err != nil {
		return "", err
	}
	defer file.Close()
	for _, segment := range file.Progs {
		if segment.Type == elf.PT_INTERP {
			name, err := io.ReadAll(segment.Open())
			if err != nil {
				return "", err
			}
			return filepath.EvalSymlinks(string(bytes.TrimRight(name, "\x00")))
		}
	}
	return "", nil
}
