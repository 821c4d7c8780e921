package simstore

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"io"
	"slices"
)

// Change is the creation, deletion or destruction of an object.
type Change struct {
	Key     string
	Deleted bool
	// Destroyed is set if a fault has deleted the object, or else damaged it.
	Destroyed bool
	Content   []byte
}

// A journal has the line "delete KEY" for a deletion, and "lose KEY" or "damage KEY" for a
// destruction. For a creation, it has the content in lines of the form "part BASE64", followed by
// "put KEY". partBytes keeps lines below the simulator's limit.
const (
	linePart   = "part"
	lineLose   = "lose"
	lineDamage = "damage"
	partBytes  = 48 << 10
)

func writeChange(journal io.Writer, c Change) error {
	var text []byte
	for part := range slices.Chunk(c.Content, partBytes) {
		text = append(base64.StdEncoding.AppendEncode(append(text, linePart+" "...), part), '\n')
	}
	op := opPut
	switch {
	case c.Destroyed && c.Deleted:
		op = lineLose
	case c.Destroyed:
		op = lineDamage
	case c.Deleted:
		op = opDelete
	}
	_, err := journal.Write(fmt.Appendf(text, "%s %s\n", op, c.Key))
	return err
}

// JournalReader decodes the journal of a [Server]. The zero value is ready to use.
type JournalReader struct{ content []byte }

// Read decodes the next line, without its line break. It returns the change that the line
// completes, or nil.
func (r *JournalReader) Read(line []byte) (_ *Change, err error) {
	word, rest, _ := bytes.Cut(line, []byte(" "))
	switch op := string(word); op {
	case linePart:
		r.content, err = base64.StdEncoding.AppendDecode(r.content, rest)
		return nil, err
	case lineLose, lineDamage:
		return &Change{Key: string(rest), Deleted: op == lineLose, Destroyed: true}, nil
	case opPut, opDelete:
		change := &Change{Key: string(rest), Deleted: op == opDelete, Content: r.content}
		r.content = nil
		return change, nil
	}
	return nil, fmt.Errorf("unknown line in the store's journal: %.80q", line)
}
