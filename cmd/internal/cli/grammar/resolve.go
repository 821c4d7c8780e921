package grammar

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

// Resolve returns a command line in which the words that select the command have their own spelling.
// It accepts a noun in singular or plural, VERB NOUN, a subcommand as a flag or by a synonym, and the
// phrases, which map one or two words to those that replace them.
func Resolve(root *cobra.Command, phrases map[string]string, words []string) ([]string, error) {
	if len(words) == 0 || strings.HasPrefix(words[0], cobra.ShellCompRequestCmd) || words[0] == "help" || words[0] == "completion" {
		return words, nil
	}
	// Flags before the command, as in a shell alias, move behind it.
	at := 0
	for at+2 < len(words) && slices.Contains([]string{"-b", "--bootstrap-server", "--command-config"}, words[at]) {
		at += 2
	}
	c, rest, err := root.Find(resolveNoun(root, phrases, slices.Clone(words[at:])))
	if err != nil {
		return nil, fmt.Errorf("%s (see %s --help)", strings.TrimSpace(err.Error()), root.Name())
	}
	if c != root && c.HasSubCommands() {
		if rest, err = resolveSubcommand(c, rest); err != nil {
			return nil, err
		}
	}
	if leaf, _, err := c.Find(rest); err == nil {
		rest = resolveNegatedConfirmation(leaf, rest)
	}
	return slices.Concat(strings.Fields(c.CommandPath())[1:], words[:at], rest), nil
}

func resolveNoun(root *cobra.Command, phrases map[string]string, words []string) []string {
	nouns := subcommands(root)
	for phrase := range phrases {
		nouns = append(nouns, strings.Fields(phrase)[0])
	}
	noun := func(word string) string {
		for _, form := range []string{word, word + "s", strings.TrimSuffix(word, "s")} {
			if slices.Contains(nouns, form) {
				return form
			}
		}
		return ""
	}
	if len(words) > 1 && slices.Contains(slices.Concat(synonyms...), words[0]) && noun(words[1]) != "" {
		words[0], words[1] = words[1], words[0]
	}
	words[0] = cmp.Or(noun(words[0]), words[0])
	for n := min(len(words), 2); n > 0; n-- {
		if meaning := phrases[strings.Join(words[:n], " ")]; meaning != "" {
			return append(strings.Fields(meaning), words[n:]...)
		}
	}
	return words
}

// resolveSubcommand returns the arguments of c with the subcommand first, if they select one.
func resolveSubcommand(c *cobra.Command, words []string) ([]string, error) {
	verbs := subcommands(c)
	for i, word := range words {
		name, isFlag := strings.CutPrefix(word, "--")
		if word == "--" {
			break
		}
		if verb := match(verbs, name); verb != "" && (isFlag && c.Flags().Lookup(name) == nil || !isFlag && i == 0) {
			return slices.Concat([]string{verb}, words[:i], words[i+1:]), nil
		}
	}
	if len(words) > 0 && !c.Runnable() && words[0] != "help" && !slices.Contains(words, "--help") && !slices.Contains(words, "-h") {
		return nil, errUnknownVerb(c, verbs, words[0])
	}
	return words, nil
}

func subcommands(c *cobra.Command) (names []string) {
	for _, child := range c.Commands() {
		names = append(names, child.Name())
	}
	return names
}
