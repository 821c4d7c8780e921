// Package edits replaces text in source files. Package mutants uses it to inject known bugs into
// the broker. An edit has this format:
//
//	<<<<
//	lines of the source, which must occur exactly once
//	====
//	the lines that replace them
//	>>>>
//
// An edit that no longer matches the source is an error.
package edits

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// Edit replaces the text Old, which File must contain exactly once, by New.
type Edit struct {
	File     string // relative to the module's root
	Old, New string
}

// ErrStale means that a file no longer has the lines that an edit replaces.
var ErrStale = errors.New("stale edit")

// Apply reads files under root, and returns their changed texts, keyed by relative path.
func Apply(root string, all []Edit) (map[string]string, error) {
	changed := map[string]string{}
	for _, edit := range all {
		text, ok := changed[edit.File]
		if !ok {
			content, err := os.ReadFile(filepath.Join(root, edit.File))
			if err != nil {
				return nil, fmt.Errorf("%w: %w", ErrStale, err)
			}
			text = string(content)
		}
		if n := strings.Count(text, edit.Old); n != 1 {
			return nil, fmt.Errorf("%w: the lines to replace occur %d times in %s, expected exactly once", ErrStale, n, edit.File)
		}
		changed[edit.File] = strings.Replace(text, edit.Old, edit.New, 1)
	}
	return changed, nil
}

// Parse parses the block that starts at lines[start], and returns the index of its last line.
func Parse(file string, lines []string, start int) (Edit, int, error) {
	edit := Edit{File: file}
	if start >= len(lines) || lines[start] != "<<<<" {
		return edit, 0, errors.New("expected <<<< on the line after the file name")
	}
	var block []string
	for i := start + 1; i < len(lines); i++ {
		switch {
		case lines[i] == "====" && edit.Old == "":
			edit.Old, block = strings.Join(block, "\n"), nil
		case lines[i] == ">>>>":
			edit.New = strings.Join(block, "\n")
			if edit.Old == "" || edit.Old == edit.New {
				return edit, 0, errors.New("the block changes nothing")
			}
			return edit, i, nil
		default:
			block = append(block, lines[i])
		}
	}
	return edit, 0, errors.New(">>>> is missing")
}
