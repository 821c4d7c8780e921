package local

import (
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"odradek/cmd/internal/cli/cmdutil"
	"odradek/internal/admin/setup"
)

// SecureCommand returns `odradek secure`.
func SecureCommand() *cobra.Command {
	var dir string
	var hosts, users []string
	var port int
	command := &cobra.Command{
		Use:   "secure",
		Short: "Generate certificates and node and client configurations for a secured cluster",
		Long: "Writes the files for a secured cluster into a directory: a CA, a certificate and a server.properties for each node, the user " + setup.Administrator +
			" with a random password, and for each user files for Kafka's tools, librdkafka and franz-go.\n" +
			"Running it again adds hosts and users, and renews the nodes' certificates. The CA and the passwords are kept.",
		Example: "  odradek secure --dir secrets\n" +
			"  odradek secure --dir secrets --host kafka-1.example.org,10.0.0.1 --host kafka-2.example.org --host kafka-3.example.org --user ann",
		Args: cmdutil.NoArgs,
	}
	flags := command.Flags()
	flags.StringVar(&dir, "dir", "", "directory for the files, which contain secrets")
	flags.StringArrayVar(&hosts, "host", nil, "a node's host, as others reach it, followed by further names or wildcards for its certificate, NAME,*.DOMAIN,…; once for each node (default 127.0.0.1,localhost)")
	flags.StringArrayVar(&users, "user", nil, "add a user besides "+setup.Administrator+"; may be repeated")
	flags.IntVar(&port, "port", 9092, "port for clients on new nodes; other nodes use the port before it, and the metadata quorum the one after it")
	if err := command.MarkFlagRequired("dir"); err != nil {
		panic(err)
	}
	command.RunE = func(command *cobra.Command, _ []string) error {
		if port < 2 || port > 1<<16-2 {
			return fmt.Errorf("--port must be between 2 and %d, got %d", 1<<16-2, port)
		}
		cluster, err := setup.Open(dir)
		if err != nil {
			return err
		}
		if len(hosts) == 0 && cluster.IsNew() {
			hosts = []string{"127.0.0.1,localhost"}
		}
		nodes, known := len(cluster.Nodes), len(cluster.Users)
		for _, host := range hosts {
			if err := cluster.AddNode(strings.Split(host, ","), setup.Ports{Clients: port, Nodes: port - 1, Controllers: port + 1}); err != nil {
				return fmt.Errorf("--%w", err)
			}
		}
		for _, user := range users {
			if err := cluster.AddUser(user); err != nil {
				return fmt.Errorf("--%w", err)
			}
		}
		until, err := cluster.Write()
		if err != nil {
			return err
		}
		printSecureSummary(command.OutOrStdout(), cluster, until, cluster.Nodes[nodes:], cluster.Users[known:])
		return nil
	}
	return command
}

// printSecureSummary lists the files that were written and the next steps. nodes and users are
// those that this run added.
func printSecureSummary(out io.Writer, cluster *setup.Cluster, until time.Time, nodes []*setup.Node, users []*setup.User) {
	for _, node := range cluster.Nodes {
		fmt.Fprintf(out, "node %d at %s: %s\n", node.ID, strings.Join(node.Names, ", "), cluster.NodeFile(node))
	}
	for _, user := range cluster.Users {
		fmt.Fprintf(out, "user %s: %s (librdkafka: .conf, franz-go: .go)\n", user.Name, cluster.ClientFile(user.Name, "properties"))
	}
	fmt.Fprintf(out, "The certificates are valid until %s. Run this command again before that, and copy the nodes' directories again: nodes need no restart.\n\n", until.Format(time.DateOnly))
	if !cluster.IsNew() {
		for _, user := range users {
			fmt.Fprintf(out, "If the cluster exists, add %s to it:\n  odradek user --add --from-config %s --command-config %s\n",
				user.Name, cluster.ClientFile(user.Name, "properties"), cluster.ClientFile(setup.Administrator, "properties"))
		}
	}
	if len(nodes) > 0 {
		fmt.Fprintln(out, "Copy each node's directory to its machine, and start the node there:")
		for _, node := range nodes {
			fmt.Fprintf(out, "  odradek serve --config %s --data DIR\n", cluster.NodeFile(node))
		}
	}
	if cluster.IsNew() {
		fmt.Fprintf(out, "Use the cluster as its administrator:\n  odradek topic --list --command-config %s\n", cluster.ClientFile(setup.Administrator, "properties"))
	}
}
