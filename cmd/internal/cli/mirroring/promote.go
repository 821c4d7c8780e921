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

	"odradek/broker/base/quote"
	"odradek/broker/protocol/permission"
	"odradek/cmd/internal/cli/cmdutil"
	"odradek/cmd/internal/cli/remote"
	"odradek/internal/mirror"
)

func mirrorPromoteCommand() *cobra.Command {
	var o mirrorOptions
	var acceptLoss bool
	command := &cobra.Command{
		Use:   "promote",
		Short: "Turn mirrors into ordinary topics, with their current contents",
		Long: "Turns mirrors into ordinary topics: they accept records from producers, and nothing more is copied to them. Open transactions are aborted. The source may be down.\n" +
			"The command fails if it finds that the source is running, and is ahead or cannot be compared. Use odradek mirror switch then, which copies all records first.\n" +
			"If a partition is unavailable, the others are promoted, and the command fails. Repeat it to finish.",
		Example: "  odradek mirror promote --to localhost:9092 --topics orders", Args: cmdutil.NoArgs,
	}
	o.addFlags(command, false)
	o.dryRun.AddFlag(command.Flags())
	command.Flags().BoolVar(&acceptLoss, "accept-loss", false, "promote without checking whether a running source has records, topics or group offsets that the target lacks")
	command.RunE = func(command *cobra.Command, _ []string) error {
		return o.withMirrors(command, "promoted", mirror.Promotable, func(client *kgo.Client, sources map[string]string) error {
			topics := slices.Sorted(maps.Keys(sources))
			maps.DeleteFunc(sources, func(_, source string) bool { return source == "" }) // these accept producers already
			var ahead map[string]int64
			var uncopied []string
			if !acceptLoss && len(sources) > 0 {
				// Any other failure must not hold up a failover. It leads to checkAhead's warning.
				err := permission.Require(command.Context(), client, permission.OnTopic(mirror.HealthTopic, permission.Read)...)
				if _, ok := errors.AsType[permission.Missing](err); ok {
					return fmt.Errorf("nothing was promoted, because the source can't be checked: %w; to skip the check, use --accept-loss", err)
				}
				fmt.Fprintln(command.ErrOrStderr(), "odradek: checking whether the source is running and ahead")
				selection, _ := o.selection() // withMirrors has checked the error
				ahead, uncopied = mirror.SourcesAhead(command.Context(), client, selection, sources, remote.IsSecured)
			}
			if err := checkAhead(command.ErrOrStderr(), slices.Sorted(maps.Keys(sources)), ahead, uncopied); err != nil {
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

// checkAhead fails if the source of a topic is or may be ahead, or if anything else is uncopied. It warns
// of the topics that ahead lacks.
func checkAhead(stderr io.Writer, topics []string, ahead map[string]int64, uncopied []string) error {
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
			"odradek mirror switch copies them first; to promote without them, use --accept-loss", strings.Join(behind, ", "))
	}
	if len(uncopied) > 0 {
		return fmt.Errorf("nothing was promoted, because the source is running and has what the target lacks: %s; "+
			"odradek mirror switch copies that first; to promote without it, use --accept-loss", quote.Line(strings.Join(uncopied, ", ")))
	}
	if len(uncompared) > 0 {
		return fmt.Errorf("nothing was promoted, because a broker of the source is running, but its offsets can't be compared without a running mirror or with an unavailable partition: %s; "+
			"odradek mirror switch copies any missing records first; to promote without them, use --accept-loss", strings.Join(uncompared, ", "))
	}
	if len(unknown) > 0 {
		fmt.Fprintf(stderr, "odradek: warning: these mirrors were not compared with their source, and may lack its latest records: %s\n", strings.Join(unknown, ", "))
	}
	return nil
}
