package local

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"odradek/broker/base/textfile"
)

// clusterFile is the state that `cluster up` saves in its directory for later commands.
type clusterFile struct {
	Nodes []clusterNode `json:"nodes"`
	// Client is the administrator's client configuration, for a secured cluster.
	Client string `json:"client,omitempty"`
}

type clusterNode struct {
	ID      int    `json:"id"`
	Address string `json:"address"`
	PID     int    `json:"pid"`
	// Config is the node's properties file, for a secured cluster.
	Config string `json:"config,omitempty"`
	// Web is the URL of the node's console and schema registry, if they are enabled.
	Web string `json:"web,omitempty"`
	// Arguments are the command-line arguments of the node's process.
	Arguments []string `json:"arguments,omitempty"`
	// Faults is the named pipe from which the node reads disk slowdowns, with --slow-disks.
	Faults string `json:"faults,omitempty"`
}

func logName(dir string, node int) string {
	return filepath.Join(dir, fmt.Sprintf("node-%d.log", node))
}

// lastLine returns the last line of a log, which explains why a node exited.
func lastLine(name string) string {
	content, err := os.ReadFile(name)
	if err != nil {
		return err.Error()
	}
	content = bytes.TrimSpace(content)
	return string(content[bytes.LastIndexByte(content, '\n')+1:])
}

func clusterFileName(dir string) string { return filepath.Join(dir, "cluster.json") }

func readClusterFile(dir string) (clusterFile, error) {
	var state clusterFile
	content, err := os.ReadFile(clusterFileName(dir))
	if err != nil {
		return state, err
	}
	if _, err := textfile.ParseJSON(content, &state, textfile.AnyField); err != nil {
		return state, fmt.Errorf("%s: %w", clusterFileName(dir), err)
	}
	return state, nil
}

func writeClusterFile(dir string, state clusterFile) error {
	content, err := json.MarshalIndent(state, "", "  ")
	if err != nil {
		return err
	}
	// The file is private, because the arguments of --set may contain secrets.
	file, err := openPrivate(clusterFileName(dir), os.O_TRUNC)
	if err != nil {
		return err
	}
	_, err = file.Write(append(content, '\n'))
	return errors.Join(err, file.Close())
}

// openPrivate opens a file for writing and makes it accessible only to its owner, even if it
// already exists.
func openPrivate(name string, flag int) (*os.File, error) {
	const mode = 0o600
	file, err := os.OpenFile(name, os.O_CREATE|os.O_WRONLY|flag, mode)
	if err != nil {
		return nil, err
	}
	// A link may lead to a device that others use, such as /dev/null.
	if info, err := file.Stat(); err == nil && info.Mode().IsRegular() {
		_ = file.Chmod(mode) // fails on file systems without permissions, which are usable nevertheless
	}
	return file, nil
}
