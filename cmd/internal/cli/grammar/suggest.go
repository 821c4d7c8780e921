package grammar

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// suggestions lists the verbs that users guess for a noun, and the command that does that job. They
// are only suggested, because their arguments differ or their effect may surprise.
var suggestions = []struct{ noun, verbs, command string }{
	{"topic", "restore undelete recover undo", "undo --topic NAME --replace"},
	{"topic", "purge truncate trim clear empty", "delete-records"},
	{"topic", "add-partitions resize scale", "topic alter NAME --partitions N"},
	{"topic", "config configs configure", "config describe --topic NAME"},
	{"topic", "read tail cat search", "consume NAME"},
	{"topic", "write send publish", "produce NAME"},
	{"topic", "move", "reassign"},
	{"group", "restore undelete recover undo", "undo --group NAME"},
	{"group", "rewind commit", "group reset-offsets NAME"},
	{"group", "offsets", "group describe NAME"},
	{"group", "members", "group describe NAME --members"},
	{"user", "passwd password", "user add NAME"},
	{"acl", "grant allow", "acl add --allow-principal User:NAME"},
	{"acl", "deny", "acl add --deny-principal User:NAME"},
	{"acl", "revoke", "acl remove"},
	{"cluster", "rebalance", "cluster balance"},
	{"cluster", "remove remove-node", "cluster decommission NODE"},
}

// suggestedCommand returns the command that suggestions lists for a guessed verb of c, or "".
func suggestedCommand(c *cobra.Command, word string) string {
	for _, s := range suggestions {
		if s.noun == c.Name() && slices.Contains(strings.Fields(s.verbs), word) {
			return s.command
		}
	}
	return ""
}

// errUnknownVerb reports that a word is no verb of c, and suggests the command that was probably meant.
func errUnknownVerb(c *cobra.Command, verbs []string, word string) error {
	suggestion := suggestedCommand(c, word)
	if suggestion == "" && word != "help" && slices.Contains(subcommands(c.Root()), word) {
		suggestion = word
	}
	if suggestion == "" {
		return errNoVerb(c, verbs)
	}
	return fmt.Errorf("%s has no verb %s; did you mean `%s %s`? Its verbs are %s", c.CommandPath(), word, c.Root().Name(), suggestion, strings.Join(verbs, ", "))
}

// flagSuggestions maps a noun and a flag that users know from rpk to the flags that do that job.
var flagSuggestions = map[[2]string]string{
	{"topic", "set"}:          "`--config KEY=VALUE`",
	{"topic", "topic-config"}: "`--config KEY=VALUE`",
	{"group", "to"}:           "`--to-earliest`, `--to-latest` or `--to-datetime TIME`",
	{"group", "topics"}:       "`--topic NAME`",
}

// ExplainFlagError adds the next step to an error in the flags of c.
func ExplainFlagError(c *cobra.Command, err error) error {
	if unknown, ok := errors.AsType[*pflag.NotExistError](err); ok {
		meant := flagSuggestions[[2]string{c.Name(), unknown.GetSpecifiedName()}]
		if command := suggestedCommand(c, c.Flags().Arg(0)); command != "" { // the flag belongs to a guessed verb
			meant = fmt.Sprintf("`%s %s`", c.Root().Name(), command)
		}
		if meant != "" {
			return fmt.Errorf("%w; did you mean %s? (see %s --help)", err, meant, c.CommandPath())
		}
	}
	return fmt.Errorf("%w (see %s --help)", err, c.CommandPath())
}
