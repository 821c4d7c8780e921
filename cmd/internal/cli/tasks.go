package cli

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"odradek/cmd/internal/cli/grammar"
)

// tasks groups the commands in the help.
var tasks = []struct{ title, commands string }{
	{"Run a broker", "serve secure"},
	{"Use topics and groups", "topic produce consume group dead-letters schema offsets transactions delete-records"},
	{"Manage settings and access", "config acl user apply export"},
	{"Find a problem", "doctor clients changes log log-dirs"},
	{"Operate a cluster", "cluster quorum reassign elect-leaders"},
	{"Migrate and recover", "mirror backup restore undo"},
	{"Test and measure", "sim chaos check mutants import-compose bench"},
}

// groupByTask adds an overview to the help. Cobra's groups would replace the section "Available
// Commands", which scripts read.
func groupByTask(root *cobra.Command) {
	root.Long += "\n\nCommands by task:\n"
	for _, task := range tasks {
		root.Long += fmt.Sprintf("\n    %-28s%s", task.title, strings.ReplaceAll(task.commands, " ", ", "))
	}
}

const grammarHelp = `Commands have the form NOUN VERB [NAME], and also accept the flags of Kafka's tools. These are the same:

    odradek topic describe orders -b HOST:PORT
    odradek topic --describe --topic orders --bootstrap-server HOST:PORT

--dry-run shows what a destructive command would do. Where a command needs confirmation, --execute gives it, and so does --yes.`

// phrases maps what users of other tools type to the command that does the job here.
var phrases = map[string]string{
	"version": "--version", "status": "cluster status", "start": "serve", "dlq": "dead-letters", "quota": "config",
	"consumer-group": "group --noun=consumer", "share-group": "group --noun=share", "share-group list": "group list --type=share",
	"topic produce": "produce", "topic consume": "consume", "topic offsets": "offsets", "topic delete-records": "delete-records",
	"group lag": "group describe", "group skip": "group reset-offsets --skip-record",
	"broker": "cluster", "broker list": "cluster status", "node": "cluster", "node list": "cluster status", "cluster health": "doctor",
	"backup create": "backup now", "backup restore": "restore",
	"changes list": "changes", "changes describe": "changes", "changes undo": "undo", "undo topic": "undo --topic", "undo group": "undo --group",
}

// Execute runs the result of Root with a command line in any spelling.
func Execute(ctx context.Context, root *cobra.Command, arguments []string) error {
	resolved, err := grammar.Resolve(root, phrases, arguments)
	if err != nil {
		return err
	}
	root.SetArgs(resolved)
	return root.ExecuteContext(ctx)
}
