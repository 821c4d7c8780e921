package apply

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/cmd/internal/cli/remote"
	"odradek/internal/admin/desired"
	"odradek/internal/admin/serde"
)

// connection holds the flags that locate a cluster, its schema registry and a team's part of them.
type connection struct {
	seeds    *[]string
	registry string
	prefixes []string
}

func (c *connection) addFlags(command *cobra.Command, verb string) {
	command.Flags().StringSliceVar(&c.prefixes, "prefix", nil, verb+" only the topics, groups, subjects, resources of ACLs and users or client IDs of quotas whose names start with one of these, PREFIX,…")
	c.seeds = remote.BootstrapFlags(command)
	remote.PropertyFlag(command)
	remote.RegistryFlag(command, &c.registry)
}

// open connects to the cluster. The result has a registry if one is both wanted and configured.
func (c *connection) open(command *cobra.Command, withRegistry bool) (cluster desired.Cluster, client *kgo.Client, err error) {
	// An unset variable in a script must not select everything.
	if cluster.Prefixes = c.prefixes; command.Flags().Changed("prefix") && (len(c.prefixes) == 0 || slices.Contains(c.prefixes, "")) {
		return cluster, nil, errors.New("--prefix must not be empty")
	}
	r, err := remote.FromFlags(command, *c.seeds)
	if err != nil {
		return cluster, nil, err
	}
	r.WarnUnused(command)
	if withRegistry {
		if registry, err := r.Registry(command, c.registry, nil); err == nil {
			cluster.Registry = serde.NewSubjects(registry.Send)
		} else if !errors.Is(err, remote.ErrNoRegistry) {
			return cluster, nil, err
		}
	}
	client, err = r.Connect(command)
	cluster.Brokers = client
	return cluster, client, err
}

// isRetriable includes an unknown topic, because one broker may list a topic that another does not
// have yet. The registry's client retries by itself.
func isRetriable(err error) bool {
	return remote.IsTransient(err) && !errors.Is(err, remote.ErrRegistryAccess) || errors.Is(err, kerr.UnknownTopicOrPartition)
}

func checkKinds(flag string, kinds, allowed []string) error {
	for _, kind := range kinds {
		if !slices.Contains(allowed, kind) {
			return fmt.Errorf("--%s must list some of %s, got %q", flag, strings.Join(allowed, ", "), kind)
		}
	}
	return nil
}
