package cmdutil

import (
	"encoding/json"
	"fmt"
	"io"

	"github.com/spf13/pflag"

	"odradek/broker/base/quote"
)

// DryRun is the --dry-run flag of a command that otherwise acts immediately.
type DryRun struct {
	Enabled bool
	flags   *pflag.FlagSet
}

// AddFlag defines the flag.
func (d *DryRun) AddFlag(flags *pflag.FlagSet) {
	d.flags = flags
	flags.BoolVar(&d.Enabled, "dry-run", false, "only show what would be changed")
}

// Print reports the changes that the command would make, such as "delete topic T".
func (d DryRun) Print(out io.Writer, changes ...string) error {
	if output := d.flags.Lookup("output"); output != nil && output.Value.String() == "json" {
		return json.NewEncoder(out).Encode(map[string][]string{"would": append([]string{}, changes...)})
	}
	for _, change := range changes {
		fmt.Fprintf(out, "Would %s.\n", quote.Line(change))
	}
	_, err := fmt.Fprintln(out, "Nothing was changed.")
	return err
}

// Each formats each item, for DryRun.Print.
func Each[T any](format string, items []T) (texts []string) {
	for _, item := range items {
		texts = append(texts, fmt.Sprintf(format, item))
	}
	return texts
}
