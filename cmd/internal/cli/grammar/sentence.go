package grammar

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"odradek/cmd/internal/cli/cmdutil"
)

// A sentence turns the arguments of a command into flags.
type sentence struct {
	command *cobra.Command
	verbs   []string
	name    *pflag.Flag          // may be nil
	rest    cobra.PositionalArgs // the command's own check of its arguments
}

func sentenceOf(c *cobra.Command) sentence { return sentence{c, Verbs(c), nameFlag(c), c.Args} }

func (s sentence) install() {
	c := s.command
	c.Args, c.ValidArgsFunction = s.parse, s.complete
	if len(s.verbs) > 0 {
		c.Use += " " + strings.Join(s.verbs, "|")
	}
	if s.name != nil {
		c.Use += " [" + strings.ToUpper(s.name.Name) + "]"
	}
}

func (s sentence) parse(c *cobra.Command, words []string) error {
	words, err := s.parseVerb(words)
	if err = cmp.Or(err, s.checkIntent(words)); err != nil || s.rest(c, words) == nil {
		return err
	}
	// A word after a flag that is already set may be a part of its value, such as an unquoted secret.
	given := map[*pflag.Flag]bool{}
	c.Flags().Visit(func(f *pflag.Flag) {
		given[f] = true
		if f.NoOptDefVal != "" && f.Value.Type() != "bool" && c.Flags().Changed("list") {
			given[s.name] = true // The word is a mistyped filter.
		}
	})
	for len(words) > 0 {
		f, rest := s.flagFor(words)
		if f == nil || given[f] {
			return s.rest(c, words)
		}
		if _, repeats := f.Value.(pflag.SliceValue); f.Changed && !repeats {
			return cmp.Or(cmdutil.NoStraySecret(c, words), fmt.Errorf("unexpected argument %q: %s takes one %s, and other values follow a flag (see %[2]s --help)", rest[0], c.CommandPath(), f.Name))
		}
		if err := c.Flags().Set(f.Name, rest[0]); err != nil {
			return err
		}
		words = rest[1:]
	}
	return nil
}

// parseVerb sets the flag of the verb, and returns the words after it.
func (s sentence) parseVerb(words []string) ([]string, error) {
	c, first := s.command, ""
	if len(words) > 0 {
		first = words[0]
	}
	switch verb := match(s.verbs, first); {
	case len(words) > 1 && s.isTwoWordVerb(verb, words):
		return words[2:], c.Flags().Set(strings.TrimSuffix(verb, "-"+words[1])+"-"+words[1], "true")
	case verb != "":
		return words[1:], c.Flags().Set(verb, "true")
	case s.onlyLists() && match([]string{"list", "describe"}, first) != "":
		return s.parseVerb(words[1:])
	case len(s.verbs) == 0 || slices.ContainsFunc(s.verbs, c.Flags().Changed):
		return words, nil
	case c.Annotations[cmdutil.DefaultVerb] != "":
		return words, c.Flags().Set(c.Annotations[cmdutil.DefaultVerb], "true")
	}
	return nil, errUnknownVerb(c, s.verbs, first)
}

// isTwoWordVerb reports whether the words start like "delete offsets NAME". Without another name, the
// second word is the name.
func (s sentence) isTwoWordVerb(verb string, words []string) bool {
	hasName := len(words) > 2 || s.name != nil && s.name.Changed
	return hasName && (slices.Contains(s.verbs, verb+"-"+words[1]) || strings.HasSuffix(verb, "-"+words[1]))
}

// checkIntent rejects a negated verb, and a deletion such as "group remove members G", in which one of
// several names more likely stands for a part of the others.
func (s sentence) checkIntent(names []string) error {
	flags := s.command.Flags()
	for _, verb := range s.verbs {
		if f := flags.Lookup(verb); f.Changed && f.Value.String() == "false" {
			return errNoVerb(s.command, s.verbs)
		}
	}
	if len(names) < 2 || s.name == nil || !flags.Changed("delete") {
		return nil
	}
	for _, name := range names {
		if slices.Contains([]string{"offset", "member", "topic"}, strings.TrimSuffix(name, "s")) {
			return fmt.Errorf("%q is ambiguous here; if it is a name, pass each name with --%s (see %s --help)", name, s.name.Name, s.command.CommandPath())
		}
	}
	return nil
}

// onlyLists reports whether the command is a plural noun, such as clients, that changes nothing.
func (s sentence) onlyLists() bool {
	return len(s.verbs) <= 1 && strings.HasSuffix(s.command.Name(), "s") && s.command.Flags().Lookup("dry-run") == nil
}

// flagFor returns the flag that the first words stand for, or nil, and the words from its value on.
// They are KEY=VALUE, NAME or, where that would be ambiguous, a pair such as "topic NAME".
func (s sentence) flagFor(words []string) (*pflag.Flag, []string) {
	flags := s.command.Flags()
	settings := cmp.Or(flags.Lookup("add-config"), flags.Lookup("config"))
	switch kind := strings.TrimSuffix(words[0], "s"); {
	case settings != nil && settings.Value.Type() == "stringArray" && strings.Contains(words[0], "="):
		return settings, words
	case s.name == nil && len(words) > 1 && (slices.Contains(nameFlags, kind) || kind == "broker" || kind == "client"):
		return flags.Lookup(kind), words[1:]
	}
	return s.name, words
}

func (s sentence) complete(c *cobra.Command, words []string, prefix string) ([]string, cobra.ShellCompDirective) {
	if len(words) == 0 && len(s.verbs) > 0 && !slices.ContainsFunc(s.verbs, c.Flags().Changed) {
		return s.verbs, cobra.ShellCompDirectiveNoFileComp
	}
	if f, _ := s.flagFor(append(slices.Clone(words[max(len(words)-1, 0):]), prefix)); f != nil {
		if complete, ok := c.GetFlagCompletionFunc(f.Name); ok {
			return complete(c, words, prefix)
		}
	}
	return nil, cobra.ShellCompDirectiveNoFileComp
}
