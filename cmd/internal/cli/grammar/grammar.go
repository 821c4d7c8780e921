// Package grammar derives the spelling NOUN VERB [NAME] of every command from its flags, so that a
// command defines only the spelling of Kafka's tools:
//
//   - A verb is one of the boolean flags of which the command requires one, or a subcommand.
//   - A name is the value of the flag that selects what the command acts on.
//   - A command that plans until --execute also accepts --dry-run and --yes.
package grammar

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// oneRequired is the annotation of cobra's MarkFlagsOneRequired.
const oneRequired = "cobra_annotation_one_required"

// synonyms lists verbs that stand for each other, unless a command has both.
var synonyms = [][]string{
	{"list", "ls"}, {"describe", "get", "show", "status", "info"}, {"create", "add", "register"}, {"delete", "remove", "rm"},
	{"alter", "set", "update", "alter-config"}, {"reset-offsets", "reset", "seek"}, {"resend", "replay", "retry"},
}

// nameFlags lists the flags for which a name can stand.
var nameFlags = []string{"topic", "group", "user", "subject", "transactional-id", "controller-id", "id"}

// Apply adds the derived spellings to the subcommands of a command, whose completions must be
// registered.
func Apply(parent *cobra.Command) {
	for _, c := range parent.Commands() {
		Apply(c)
		deriveFlags(c)
		// A command whose usage shows arguments has its own meaning for them.
		if connects(c) && c.Use == c.Name() && c.Args != nil && !c.HasSubCommands() {
			sentenceOf(c).install()
		}
	}
}

func connects(c *cobra.Command) bool { return c.Flags().Lookup("bootstrap-server") != nil }

// Verbs returns the flags that select a command's action, sorted.
func Verbs(c *cobra.Command) (verbs []string) {
	c.Flags().VisitAll(func(f *pflag.Flag) {
		for _, group := range f.Annotations[oneRequired] {
			if !slices.ContainsFunc(strings.Fields(group), func(name string) bool { return c.Flags().Lookup(name).Value.Type() != "bool" }) {
				verbs = append(verbs, f.Name)
			}
		}
	})
	return verbs
}

// match returns the verb that a word stands for, or "".
func match(verbs []string, word string) string {
	if slices.Contains(verbs, word) {
		return word
	}
	for _, same := range synonyms {
		if i := slices.IndexFunc(same, func(verb string) bool { return slices.Contains(verbs, verb) }); i >= 0 && slices.Contains(same, word) {
			return same[i]
		}
	}
	return ""
}

// nameFlag returns the flag that has the command's name, or else a required one, or else the only
// candidate. It returns nil if a name would be ambiguous.
func nameFlag(c *cobra.Command) *pflag.Flag {
	if slices.Contains(nameFlags, c.Name()) {
		return c.Flags().Lookup(c.Name())
	}
	var candidates []*pflag.Flag
	for _, name := range nameFlags {
		if f := c.Flags().Lookup(name); f != nil {
			if f.Annotations[oneRequired] != nil || f.Annotations[cobra.BashCompOneRequiredFlag] != nil {
				return f
			}
			candidates = append(candidates, f)
		}
	}
	if len(candidates) == 1 {
		return candidates[0]
	}
	return nil
}

func errNoVerb(c *cobra.Command, verbs []string) error {
	return fmt.Errorf("%s needs one of the verbs %s (see %[1]s --help, and %[3]s --help for other commands)", c.CommandPath(), strings.Join(verbs, ", "), c.Root().Name())
}
