package grammar

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// shorthands maps flags to their letters in rpk and kcat.
var shorthands = map[string]string{
	"bootstrap-server": "b", "topic": "t", "group": "g", "partitions": "p", "partition": "p", "replication-factor": "r", "max-messages": "n", "output": "o",
}

// confirmations are the names of the one flag that confirms. A command defines either.
var confirmations = []string{"execute", "yes"}

// deriveFlags adds the flags, aliases and shorthands that follow from a command's own flags.
func deriveFlags(c *cobra.Command) {
	flags, aliases := c.Flags(), map[string]string{"brokers": "bootstrap-server", "replicas": "replication-factor"}
	if !slices.Contains(Verbs(c), "execute") {
		if confirm := deriveConfirmation(c); confirm != nil {
			for _, name := range confirmations {
				aliases[name] = confirm.Name
			}
		}
	}
	maps.DeleteFunc(aliases, func(alias, name string) bool { return flags.Lookup(alias) != nil || flags.Lookup(name) == nil })
	if len(aliases) == 0 {
		return
	}
	// pflag registers a shorthand only when its flag is added, and commands keep pointers to their set.
	rebuilt, normalize := pflag.NewFlagSet(c.Name(), pflag.ContinueOnError), flags.GetNormalizeFunc()
	rebuilt.SetOutput(flags.Output())
	rebuilt.SetNormalizeFunc(func(set *pflag.FlagSet, name string) pflag.NormalizedName {
		return normalize(set, cmp.Or(aliases[name], name))
	})
	flags.VisitAll(func(f *pflag.Flag) {
		if letter := shorthands[f.Name]; f.Shorthand == "" && cmp.Or(flags.ShorthandLookup(letter), rebuilt.ShorthandLookup(letter)) == nil {
			f.Shorthand = letter
		}
		rebuilt.AddFlag(f)
	})
	*flags = *rebuilt
}

// deriveConfirmation returns the flag that confirms, or nil if the command destroys nothing.
func deriveConfirmation(c *cobra.Command) *pflag.Flag {
	flags := c.Flags()
	confirm := cmp.Or(flags.Lookup("execute"), flags.Lookup("yes"))
	switch hasDryRun := flags.Lookup("dry-run") != nil; {
	case hasDryRun && confirm == nil:
		flags.Bool("yes", false, "has no effect, because the command needs no confirmation")
		confirm = flags.Lookup("yes")
		confirm.Hidden = true
	case !hasDryRun && flags.Lookup("execute") != nil:
		flags.Bool("dry-run", false, "only show the plan, which is the default")
		c.MarkFlagsMutuallyExclusive("dry-run", "execute")
	}
	return confirm
}

// resolveNegatedConfirmation replaces --execute=false with --dry-run, because a command that needs no
// confirmation would ignore it. --yes=false means the same, unless it requests a prompt.
func resolveNegatedConfirmation(c *cobra.Command, words []string) []string {
	if c.Flags().Lookup("dry-run") == nil || slices.Contains(Verbs(c), "execute") {
		return words
	}
	end := slices.Index(append(slices.Clip(words), "--"), "--")
	others := slices.DeleteFunc(slices.Clone(words[:end]), func(word string) bool {
		name, value, _ := strings.Cut(word, "=")
		confirmed, err := strconv.ParseBool(value)
		yes := c.Flags().Lookup("yes")
		return err == nil && !confirmed && (name == "--execute" || name == "--yes" && (yes.Hidden || yes.Name != "yes"))
	})
	if len(others) == end {
		return words
	}
	return slices.Concat(others, []string{"--dry-run"}, words[end:])
}
