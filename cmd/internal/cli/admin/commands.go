// Package admin implements the admin tools for topics, configurations, ACLs, users, groups,
// reassignments and transactions. Their flags have the same names as in Kafka's tools.
package admin

import "github.com/spf13/cobra"

// Commands returns the top-level admin commands.
func Commands() []*cobra.Command {
	return []*cobra.Command{
		topicCommand(), configCommand(), aclCommand(), userCommand(), groupCommand(), reassignCommand(),
		logDirsCommand(), offsetsCommand(), electLeadersCommand(), deleteRecordsCommand(), transactionsCommand(),
	}
}
