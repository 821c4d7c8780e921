package container

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"odradek/chaos/apps/external"
)

// A Spec describes a container, with its placeholders replaced.
type Spec struct {
	external.Container
	Defaults Image
	Name     string // its host name
	// Command replaces that of the image, unless it is empty. Args follow either.
	Command, Args []string
	Env           []string // NAME=VALUE
	Hosts         []string // NAME:IP
	Dir           string   // a directory that the container may write, at the same path
	// Init starts the command below an init process. As process 1, it would ignore SIGTERM unless it has
	// a handler.
	Init bool
}

// A Container keeps its files and its network across restarts.
type Container struct {
	network
	engine           *Engine
	name, stopSignal string

	mu     sync.Mutex // orders pauses and signals
	paused bool
}

// Create creates a container and its network, but does not start it.
func (e *Engine) Create(spec Spec) (*Container, error) {
	c := &Container{engine: e, name: e.name + "-" + spec.Name, stopSignal: cmp.Or(spec.Defaults.StopSignal, "TERM")}
	e.containers = append(e.containers, c)
	args, err := spec.arguments()
	if err != nil {
		return nil, err
	}
	holder := c.name + ".network"
	if c.holder, err = e.startHolder(holder, spec); err != nil {
		return nil, err
	}
	return c, e.create(c.name, "container:"+holder, args)
}

func (e *Engine) create(name, network string, args []string) error {
	// SELinux would deny access to the mounts, and relabelling would change the user's files.
	_, err := e.run(append([]string{"create", "--name", name, "--label", e.label(), "--network", network, "--no-healthcheck", "--security-opt", "label=disable"}, args...)...)
	return err
}

// arguments returns those of docker create.
func (s Spec) arguments() ([]string, error) {
	args := []string{mount(s.Dir, s.Dir), "--user=" + s.User, "--workdir=" + s.WorkingDir}
	for _, v := range s.Volumes {
		source, err := filepath.Abs(v.Source)
		if err == nil {
			_, err = os.Stat(source)
		}
		if err != nil {
			return nil, err
		}
		args = append(args, mount(source, v.Target)+readOnly)
	}
	for _, variable := range s.Env {
		args = append(args, "--env="+variable)
	}
	if s.Init {
		args = append(args, "--init")
	}
	command := s.Command
	if len(s.Entrypoint) > 0 {
		args, command = append(args, "--entrypoint="+s.Entrypoint[0]), slices.Concat(s.Entrypoint[1:], command)
	} else if len(command) == 0 {
		command = s.Defaults.Cmd
	}
	return slices.Concat(args, []string{"--", s.Image}, command, s.Args), nil
}

// mount returns the flag for a bind mount, whose value is a line of CSV. readOnly may follow it.
func mount(source, target string) string {
	quote := func(field string) string { return `"` + strings.ReplaceAll(field, `"`, `""`) + `"` }
	return "--mount=type=bind," + quote("source="+source) + "," + quote("target="+target)
}

const readOnly = ",readonly"

// Command undoes Mute, and returns a command that starts the container, prints its output, and exits
// with its code.
func (c *Container) Command() *exec.Cmd {
	c.muted.Store(false)
	return exec.Command(Client, "start", "--attach", c.name)
}

// Exec returns a command that runs in the running container.
func (c *Container) Exec(words []string) *exec.Cmd {
	return exec.Command(Client, append([]string{"exec", c.name}, words...)...)
}

// Stop sends the image's stop signal, or kills the container. It ends a pause, and fails unless the
// container is running.
func (c *Container) Stop(kill bool) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	signal := c.stopSignal
	if kill {
		signal = "KILL"
	}
	resumeErr := c.setPaused(false)
	_, err := c.engine.run("kill", "--signal", signal, c.name)
	return cmp.Or(err, resumeErr)
}

// SetPaused freezes or resumes all processes of a running container.
func (c *Container) SetPaused(paused bool) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.setPaused(paused)
}

func (c *Container) setPaused(paused bool) (err error) {
	switch {
	case paused:
		_, err = c.engine.run("pause", c.name)
	case c.paused:
		_, err = c.engine.run("unpause", c.name)
	}
	c.paused = paused && err == nil
	return err
}

// CheckRunning returns an error unless the container has started.
func (c *Container) CheckRunning() error {
	state, err := c.engine.run("container", "inspect", "--format", "{{.State.Status}}", c.name)
	if status := strings.TrimSpace(string(state)); err == nil && status != "running" {
		return fmt.Errorf("container %s is %s instead of running", c.name, status)
	}
	return err
}
