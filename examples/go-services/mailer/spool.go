package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
)

type signup struct{ User, Profile string }

// A spool is a file with one sign-up per line.
type spool struct {
	file  *os.File
	syncs bool
}

func openSpool(name string, syncs bool) (*spool, error) {
	file, err := os.OpenFile(name, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o644)
	if err != nil {
		return nil, err
	}
	// A new file survives a power loss only if its directory has been synced.
	dir, err := os.Open(filepath.Dir(name))
	if err != nil {
		return nil, err
	}
	defer dir.Close()
	return &spool{file: file, syncs: syncs}, dir.Sync()
}

func (s *spool) add(entry signup) error {
	line, err := json.Marshal(entry)
	if err != nil {
		return err
	}
	// The newline comes first, so that it also ends a line that a power loss has torn.
	if _, err := fmt.Fprintf(s.file, "\n%s", line); err != nil || !s.syncs {
		return err
	}
	return s.file.Sync()
}

// read returns the sign-ups, and skips torn lines.
func (s *spool) read() ([]signup, error) {
	content, err := os.ReadFile(s.file.Name())
	var signups []signup
	for line := range bytes.Lines(content) {
		var entry signup
		if json.NewDecoder(bytes.NewReader(line)).Decode(&entry) == nil {
			signups = append(signups, entry)
		}
	}
	return signups, err
}
