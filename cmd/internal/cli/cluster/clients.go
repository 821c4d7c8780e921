package cluster

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	humanize "github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"odradek/cmd/internal/cli/cmdutil"
	"odradek/cmd/internal/cli/remote"
	"odradek/internal/admin/operate"
)

// ClientsCommand returns `odradek clients`.
func ClientsCommand() *cobra.Command {
	var query operate.ClientQuery
	var sort string
	var top uint
	var output cmdutil.Format
	command := &cobra.Command{
		Use:   "clients",
		Short: "Show the busiest and the throttled clients of each broker",
		Long: "Shows the requests and bytes per second of each broker's clients over the last 10 to 20 seconds, by client ID, user and host.\n" +
			"THROTTLE is the latest delay that a quota has imposed. Other nodes count as clients too, and are listed last. The user needs DescribeConfigs on the cluster.",
		Example: "  odradek clients\n  odradek clients --broker 2 --by user --sort requests\n  odradek clients --throttled",
		Args:    cmdutil.NoArgs,
	}
	seeds := remote.BootstrapFlags(command)
	flags := command.Flags()
	flags.Int32SliceVar(&query.Brokers, "broker", nil, "show only the clients of these brokers, ID,…")
	flags.StringVar(&query.By, "by", "", "add up the clients with the same client-id, user or host")
	flags.BoolVar(&query.Throttled, "throttled", false, "show only the clients that a quota delays")
	flags.StringVar(&sort, "sort", "bytes", "sort by bytes, in, out, requests or throttle, the largest first")
	flags.UintVar(&top, "top", 20, "show at most this many rows; 0 shows all")
	cmdutil.OutputFlag(flags, &output)
	command.RunE = func(command *cobra.Command, _ []string) error {
		order := operate.ClientOrders[sort]
		if order == nil {
			return fmt.Errorf("--sort must be bytes, in, out, requests or throttle, got %q", sort)
		}
		if err := query.Check(); err != nil {
			return fmt.Errorf("--by: %w", err)
		}
		client, err := remote.Connect(command, *seeds)
		if err != nil {
			return err
		}
		defer client.Close()
		loads, err := query.Run(command.Context(), client)
		if err != nil && len(loads) == 0 {
			return err
		}
		slices.SortStableFunc(loads, func(a, b operate.ClientLoad) int { return order(b, a) })
		loads = operate.ApplicationsFirst(loads)
		if top > 0 && uint(len(loads)) > top {
			fmt.Fprintf(command.ErrOrStderr(), "odradek: showing %d of %d rows; --top 0 shows all\n", top, len(loads))
			loads = loads[:top]
		}
		return errors.Join(printClients(cmdutil.Escaped(command.OutOrStdout()), loads, output), err)
	}
	return command
}

func printClients(out io.Writer, loads []operate.ClientLoad, output cmdutil.Format) error {
	if output == "json" {
		return json.NewEncoder(out).Encode(append([]operate.ClientLoad{}, loads...))
	}
	table := cmdutil.NewTable(out, "BROKER", "CLIENT-ID", "USER", "HOST", "REQUESTS/S", "IN/S", "OUT/S", "THROTTLE")
	for _, l := range loads {
		throttle := ""
		if l.ThrottleMs > 0 {
			throttle = (time.Duration(l.ThrottleMs) * time.Millisecond).String()
		}
		table.Row(l.Broker, l.ClientID, l.User, l.Host, fmt.Sprintf("%.1f", l.Requests),
			humanize.IBytes(uint64(l.BytesIn)), humanize.IBytes(uint64(l.BytesOut)), throttle)
	}
	return table.Flush()
}
