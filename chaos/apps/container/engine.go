// Package container runs a user's images through the docker command, on an engine on this machine.
//
// Each container has a network with only a loopback interface. A second container holds that network
// across restarts, as in a Kubernetes pod. It runs this program ([Hold]), which opens sockets on request
// and passes their descriptors out through a Unix socket. This process can therefore listen and dial
// inside the network without privileges, and forwards every connection.
//
// On the host's network, two instances could not use one port, and only root could find out which of
// them owns a connection. A bridge would not reach the brokers, which advertise loopback addresses.
package container

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"time"
)

// Client is the program that talks to the engine. It selects one as usual, for example by DOCKER_HOST.
const Client = "docker"

// commandMax is how long the engine may take for anything but a pull.
const commandMax = 2 * time.Minute

// reaperScript removes the containers with the label $0, and the directory $1, when its input ends.
const reaperScript = `read -r line; rm -rf "$1"; ids=$(docker ps -aq --filter "label=$0") && { [ -z "$ids" ] || docker rm -fv $ids; }`

// An Engine creates the containers of one run. A shell removes them when a pipe is closed, which also
// happens if this process is killed.
type Engine struct {
	program    string // odradek
	name       string // the prefix of the containers' names
	dir        string // for Unix sockets, whose paths must be short
	containers []*Container
	reaper     *exec.Cmd
	pipe       *os.File
}

// Open connects to the engine. program is the odradek executable. The caller must call Close.
func Open(program string) (_ *Engine, err error) {
	e := &Engine{program: program, name: "odradek-" + strings.ToLower(rand.Text()[:8])}
	if _, err := e.run("version"); err != nil {
		return nil, fmt.Errorf("an image needs a Docker engine: %w", err)
	}
	input, pipe, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer input.Close()
	if e.dir, err = os.MkdirTemp("", "odradek-"); err == nil {
		e.pipe, e.reaper = pipe, exec.Command("/bin/sh", "-c", reaperScript, e.label(), e.dir)
		e.reaper.Stdin, e.reaper.SysProcAttr = input, ownSession()
		err = e.reaper.Start()
	}
	if err != nil {
		return nil, errors.Join(err, pipe.Close(), os.RemoveAll(e.dir))
	}
	return e, nil
}

func (e *Engine) label() string { return "odradek.run=" + e.name }

// Close removes all containers with their anonymous volumes. It does nothing for a nil Engine.
func (e *Engine) Close() error {
	if e == nil {
		return nil
	}
	for _, c := range e.containers {
		c.close()
	}
	if err := errors.Join(e.pipe.Close(), e.reaper.Wait()); err != nil {
		return fmt.Errorf("remove the containers with the label %s: %w", e.label(), err)
	}
	return nil
}

// run runs the client, and returns its standard output. Ctrl-C does not interrupt it, and it holds the
// reaper's pipe open, so that the reaper cannot miss a container that is still being created.
func (e *Engine) run(args ...string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(context.Background(), commandMax)
	defer cancel()
	command := exec.CommandContext(ctx, Client, args...)
	command.SysProcAttr, command.ExtraFiles = ownSession(), []*os.File{e.pipe}
	return output(command)
}

func output(command *exec.Cmd) ([]byte, error) {
	text, err := command.Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		err = fmt.Errorf("%s %s: %w: %s", Client, command.Args[1], err, bytes.TrimSpace(exit.Stderr))
	}
	return text, err
}

// An Image holds the defaults of an image.
type Image struct {
	Cmd        []string
	StopSignal string
}

// Image inspects an image. If the engine does not have it, Image calls onPull and pulls it.
func (e *Engine) Image(ctx context.Context, name string, onPull func()) (image Image, _ error) {
	inspect := []string{"image", "inspect", "--format", "{{json .Config}}", "--", name}
	text, err := e.run(inspect...)
	if err != nil {
		onPull()
		if _, err = output(exec.CommandContext(ctx, Client, "pull", "--quiet", "--", name)); err == nil {
			text, err = e.run(inspect...)
		}
	}
	if err == nil {
		err = json.Unmarshal(text, &image)
	}
	return image, err
}
