package mirroring

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	humanize "github.com/dustin/go-humanize"
	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/protocol/permission"
	"odradek/cmd/internal/cli/cmdutil"
	"odradek/cmd/internal/cli/remote"
	"odradek/internal/mirror"
)

func mirrorPromoteCommand() *cobra.Command {
	var o mirrorOptions
	command := &cobra.Command{
		Use:   "promote",
		Short: "Turn mirrors into ordinary topics, with their current contents",
		Long: "Turns mirrors into ordinary topics: they accept records from producers, and nothing more is copied to them. Open transactions are aborted. The source may be down.\n" +
			"Without --topics, the command fails if it finds that the source is running, and is ahead or cannot be compared. Use odradek mirror switch then, which copies all records first.",
		Example: "  odradek mirror promote --to localhost:9092 --topics orders", Args: cmdutil.NoArgs,
	}
	o.addFlags(command, false)
	o.dryRun.AddFlag(command.Flags())
	command.RunE = func(command *cobra.Command, _ []string) error {
		return o.withMirrors(command, "promoted", func(client *kgo.Client, sources map[string]string) error {
			var ahead map[string]int64
			if !command.Flags().Changed("topics") {
				// Any other failure must not hold up a failover. It leads to checkAhead's warning.
				err := permission.Require(command.Context(), client, permission.OnTopic(mirror.HealthTopic, permission.Read)...)
				if _, ok := errors.AsType[permission.Missing](err); ok {
					return fmt.Errorf("nothing was promoted, because the source can't be checked: %w; to skip the check, select the topics, as with --topics '.*'", err)
				}
				fmt.Fprintln(command.ErrOrStderr(), "odradek: checking whether the source is running and ahead")
				ahead = mirror.SourcesAhead(command.Context(), client, sources, remote.IsSecured)
			}
			topics := slices.Sorted(maps.Keys(sources))
			if err := checkAhead(command.ErrOrStderr(), topics, ahead); err != nil {
				return err
			}
			if o.dryRun.Enabled {
				return o.dryRun.Print(command.OutOrStdout(), cmdutil.Each("promote %s", topics)...)
			}
			return mirror.Promote(command.Context(), client, topics...)
		})
	}
	return command
}

// checkAhead fails if the source of a topic is or may be ahead, and warns of those that ahead lacks.
func checkAhead(stderr io.Writer, topics []string, ahead map[string]int64) error {
	var behind, uncompared, unknown []string
	for _, topic := range topics {
		if offsets, known := ahead[topic]; !known {
			unknown = append(unknown, topic)
		} else if offsets == mirror.Uncompared {
			uncompared = append(uncompared, topic)
		} else if offsets > 0 {
			behind = append(behind, fmt.Sprintf("%s (%s)", topic, humanize.Comma(offsets)))
		}
	}
	if len(behind) > 0 {
		return fmt.Errorf("nothing was promoted, because the source is running and has offsets that these mirrors lack: %s; "+
			"odradek mirror switch copies them first; to promote without them, select the topics, as with --topics '.*'", strings.Join(behind, ", "))
	}
	if len(uncompared) > 0 {
		return fmt.Errorf("nothing was promoted, because a broker of the source is running, but did not report its offsets to a client without credentials: %s; "+
			"odradek mirror switch copies any missing records first; to promote without them, select the topics, as with --topics '.*'", strings.Join(uncompared, ", "))
	}
	if len(unknown) > 0 {
		fmt.Fprintf(stderr, "odradek: warning: these mirrors were not compared with their source, and may lack its latest records: %s\n", strings.Join(unknown, ", "))
	}
	return nil
}
