package cmdutil

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// selectorFlags name what a command acts on. A user who repeats one expects the command to act on
// all of the values.
var selectorFlags = []string{
	"topic", "topic-id", "topic-partitions", "include", "partition", "group", "user", "subject", "transactional-id", "producer-id",
	"start-offset", "id", "broker-id", "controller-id", "cluster", "key", "file", "from-file", "from-config", "add-config-file",
	"offset-json-file", "path-to-json-file", "reassignment-json-file", "topics-to-move-json-file",
}

// GuardRepeats keeps the single-valued flags of a command and its subcommands from silently
// dropping a value. A second value is an error for selectorFlags. For other flags it replaces the
// first with a warning, because scripts append flags to override their own defaults.
func GuardRepeats(command *cobra.Command) {
	for _, child := range command.Commands() {
		GuardRepeats(child)
	}
	command.Flags().VisitAll(func(f *pflag.Flag) {
		if kind := f.Value.Type(); kind != "bool" && kind != "strings" && !strings.HasSuffix(kind, "Slice") && !strings.HasSuffix(kind, "Array") {
			f.Value = singleValue{f.Value, f, command}
		}
	})
}

type singleValue struct {
	pflag.Value
	flag    *pflag.Flag
	command *cobra.Command
}

func (v singleValue) Set(text string) error {
	before := v.String()
	if err := v.Value.Set(text); err != nil || !v.flag.Changed || v.String() == before {
		return err
	}
	if slices.Contains(selectorFlags, v.flag.Name) {
		return fmt.Errorf("it is already set to %q, and accepts only one value; run the command once for each", before)
	}
	// The warning omits the values, because they may be secrets.
	fmt.Fprintf(v.command.ErrOrStderr(), "odradek: warning: --%s is repeated, and only its last value is used\n", v.flag.Name)
	return nil
}
