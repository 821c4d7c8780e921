// Package records implements `odradek produce` and `odradek consume`, which convert between lines
// of text and records, optionally with a schema registry, and `odradek dead-letters`.
package records

import "github.com/spf13/cobra"

// Commands returns the commands that read and write records.
func Commands() []*cobra.Command {
	return []*cobra.Command{produceCommand(), consumeCommand(), deadLettersCommand()}
}
