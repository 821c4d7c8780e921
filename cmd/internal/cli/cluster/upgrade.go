package cluster

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/metadata"
	"odradek/cmd/internal/cli/cmdutil"
	"odradek/cmd/internal/cli/remote"
)

func upgradeCommand() *cobra.Command {
	command := &cobra.Command{Use: "upgrade", Short: "Show the progress of a rolling upgrade, or finalize it"}
	command.AddCommand(upgradeStatusCommand(), upgradeFinalizeCommand())
	return command
}

// upgradeStatus is the progress of a rolling upgrade. Levels are those of metadata.version.
type upgradeStatus struct {
	Level  int16         `json:"level"`  // the finalized level
	Newest int16         `json:"newest"` // the highest level that any node supports
	Nodes  []upgradeNode `json:"nodes"`
	// ShareLevel and NewestShare are like Level and Newest for share.version.
	ShareLevel  int16 `json:"shareLevel"`
	NewestShare int16 `json:"newestShare"`
}

// upgradeNode is a node with the range of metadata.version levels that it supports. Oldest and
// Newest are 0 if the node does not respond.
type upgradeNode struct {
	ID     int32 `json:"id"`
	Oldest int16 `json:"oldestLevel"`
	Newest int16 `json:"newestLevel"`
	// NewestShare is the highest share.version that the node supports.
	NewestShare int16 `json:"newestShareLevel"`
}

// raisesShare reports whether finalizing raises share.version. Disabled share groups stay disabled.
func (s *upgradeStatus) raisesShare() bool { return 0 < s.ShareLevel && s.ShareLevel < s.NewestShare }

func (s *upgradeStatus) isFinalized() bool { return s.Level == s.Newest && !s.raisesShare() }

// target returns the feature and the level by which messages name the new release.
func (s *upgradeStatus) target() (feature, level string) {
	if s.Level == s.Newest && s.raisesShare() {
		return metadata.ShareVersion, fmt.Sprint(s.NewestShare)
	}
	return metadata.MetadataVersion, metadata.LevelName(s.Newest)
}

func upgradeStatusCommand() *cobra.Command {
	var output cmdutil.Format
	command := &cobra.Command{
		Use:   "status",
		Short: "Show which release each node runs, and whether the upgrade is finalized",
		Long: "Shows which release each node runs, and whether the upgrade is finalized. A release is identified by the metadata.version that it supports.\n" +
			"Until the upgrade is finalized, nodes write nothing that the previous release can't read, so they can be downgraded.",
		Example: "  odradek cluster upgrade status", Args: cmdutil.NoArgs,
	}
	seeds := remote.BootstrapFlags(command)
	cmdutil.OutputFlag(command.Flags(), &output)
	command.RunE = func(command *cobra.Command, _ []string) error {
		client, err := remote.Connect(command, *seeds)
		if err != nil {
			return err
		}
		defer client.Close()
		status, err := fetchUpgradeStatus(command.Context(), client)
		if err != nil {
			return err
		}
		if output == "json" {
			return json.NewEncoder(command.OutOrStdout()).Encode(status)
		}
		return status.show(command.OutOrStdout())
	}
	return command
}

func upgradeFinalizeCommand() *cobra.Command {
	var dryRun bool
	command := &cobra.Command{
		Use:   "finalize",
		Short: "Enable the new release's features once all nodes run it; this prevents downgrades",
		Long: "Raises the cluster's metadata.version and share.version to the newest that all nodes support, which enables all features of their release.\n" +
			"This can't be undone: afterwards no node can be downgraded to the previous release.",
		Example: "  odradek cluster upgrade finalize --dry-run\n  odradek cluster upgrade finalize", Args: cmdutil.NoArgs,
	}
	seeds := remote.BootstrapFlags(command)
	command.Flags().BoolVar(&dryRun, "dry-run", false, "only check whether the upgrade can be finalized")
	command.RunE = func(command *cobra.Command, _ []string) error {
		client, err := remote.Connect(command, *seeds)
		if err != nil {
			return err
		}
		defer client.Close()
		status, err := fetchUpgradeStatus(command.Context(), client)
		if err != nil {
			return err
		}
		out := command.OutOrStdout()
		feature, newest := status.target()
		if status.isFinalized() {
			fmt.Fprintf(out, "metadata.version is already %s\n", newest)
			return nil
		}
		err = remote.RetrierOf(command).Do(command.Context(), client, nil, func() error { return status.raiseLevels(command.Context(), client, dryRun) })
		if err != nil {
			return err
		}
		if dryRun {
			fmt.Fprintf(out, "%s can be raised to %s, which brings: %s\n", feature, newest, status.newFeatures())
			return nil
		}
		fmt.Fprintf(out, "%s is now %s, which brings: %s. Nodes can't go back to an older release.\n", feature, newest, status.newFeatures())
		return nil
	}
	return command
}

// raiseLevels requests the newest levels. If the request fails without a response, they
// may or may not have been raised.
func (s *upgradeStatus) raiseLevels(ctx context.Context, client *kgo.Client, dryRun bool) error {
	feature, _ := s.target()
	req := kmsg.NewPtrUpdateFeaturesRequest()
	req.ValidateOnly = dryRun
	update := kmsg.NewUpdateFeaturesRequestFeatureUpdate()
	update.Feature, update.MaxVersionLevel, update.UpgradeType = metadata.MetadataVersion, s.Newest, 1
	req.FeatureUpdates = append(req.FeatureUpdates, update)
	if s.raisesShare() {
		update.Feature, update.MaxVersionLevel = metadata.ShareVersion, s.NewestShare
		req.FeatureUpdates = append(req.FeatureUpdates, update)
	}
	resp, err := req.RequestWith(ctx, client)
	if err != nil {
		return fmt.Errorf("it is not known whether %s was raised; see odradek cluster upgrade status before you start an older release: %w", feature, err)
	}
	if err := remote.WithMessage(kerr.ErrorForCode(resp.ErrorCode), cmdutil.Deref(resp.ErrorMessage)); err != nil {
		return fmt.Errorf("%s is unchanged: %w", feature, err)
	}
	return nil
}

// fetchUpgradeStatus queries every node for the levels that it supports.
func fetchUpgradeStatus(ctx context.Context, client *kgo.Client) (*upgradeStatus, error) {
	req := kmsg.NewPtrDescribeClusterRequest()
	req.IncludeFencedBrokers = true
	cluster, err := req.RequestWith(ctx, client)
	if err == nil {
		err = kerr.ErrorForCode(cluster.ErrorCode)
	}
	if err != nil {
		return nil, err
	}
	status := &upgradeStatus{Level: metadata.Level42, Newest: metadata.Level42}
	for _, broker := range cluster.Brokers {
		node := upgradeNode{ID: broker.NodeID}
		if !broker.IsFenced {
			if err := status.queryNode(ctx, client, &node); err != nil {
				return nil, fmt.Errorf("node %d: %w", node.ID, err)
			}
		}
		status.Nodes = append(status.Nodes, node)
	}
	slices.SortFunc(status.Nodes, func(a, b upgradeNode) int { return cmp.Compare(a.ID, b.ID) })
	return status, nil
}

// queryNode queries a node for its supported levels and the cluster's finalized level.
func (s *upgradeStatus) queryNode(ctx context.Context, client *kgo.Client, node *upgradeNode) error {
	ctx, cancel := context.WithTimeout(ctx, remote.QueryTimeout)
	defer cancel()
	req := kmsg.NewPtrApiVersionsRequest()
	req.ClientSoftwareName, req.ClientSoftwareVersion = "odradek", "1"
	versions, err := req.RequestWith(ctx, client.Broker(int(node.ID)))
	if err == nil {
		err = kerr.ErrorForCode(versions.ErrorCode)
	}
	if err != nil {
		if errors.Is(err, context.DeadlineExceeded) {
			return nil // Treat the node as down.
		}
		return err
	}
	node.Oldest, node.Newest = metadata.Level42, metadata.Level42
	for _, f := range versions.SupportedFeatures {
		switch f.Name {
		case metadata.MetadataVersion:
			node.Oldest, node.Newest = f.MinVersion, f.MaxVersion
		case metadata.ShareVersion:
			node.NewestShare = f.MaxVersion
		}
	}
	for _, f := range versions.FinalizedFeatures {
		switch f.Name {
		case metadata.MetadataVersion:
			s.Level = max(s.Level, f.MaxVersionLevel)
		case metadata.ShareVersion:
			s.ShareLevel = max(s.ShareLevel, f.MaxVersionLevel)
		}
	}
	s.Newest, s.NewestShare = max(s.Newest, node.Newest), max(s.NewestShare, node.NewestShare)
	return nil
}

// newFeatures lists the features that finalizing enables.
func (s *upgradeStatus) newFeatures() string {
	features := metadata.LevelBrings(s.Level, s.Newest)
	if s.raisesShare() && s.ShareLevel < metadata.DeadLetterLevel {
		features = append(features, "dead-letter queues")
	}
	return cmp.Or(strings.Join(features, ", "), "features that this program doesn't know")
}

func (s *upgradeStatus) show(out io.Writer) error {
	table := cmdutil.NewTable(out, "NODE", "STATE", "SUPPORTED METADATA.VERSION")
	var behind []string
	for _, node := range s.Nodes {
		if node.Newest < s.Newest || node.NewestShare < s.NewestShare {
			behind = append(behind, fmt.Sprint(node.ID))
		}
		switch {
		case node.Newest == 0:
			table.Row(node.ID, "down", "unknown")
		case node.Oldest == node.Newest:
			table.Row(node.ID, "running", metadata.LevelName(node.Newest))
		default:
			table.Row(node.ID, "running", metadata.LevelName(node.Oldest)+" to "+metadata.LevelName(node.Newest))
		}
	}
	if err := table.Flush(); err != nil {
		return err
	}
	newest := metadata.LevelName(s.Newest)
	fmt.Fprintf(out, "\nThe cluster's metadata.version is %s.\n", metadata.LevelName(s.Level))
	if feature, to := s.target(); feature == metadata.ShareVersion {
		newest = feature + " " + to
	}
	switch {
	case s.isFinalized():
		fmt.Fprintln(out, "That is the newest that its nodes know: there is nothing to finalize.")
	case len(behind) > 0:
		fmt.Fprintf(out, "Nodes can go back to the previous release. To finalize %s, which brings %s, first start the new release on: node %s.\n", newest, s.newFeatures(), strings.Join(behind, ", "))
	default:
		fmt.Fprintf(out, "Nodes can go back to the previous release. All know %s, which brings %s. To finalize it, which can't be undone: odradek cluster upgrade finalize\n", newest, s.newFeatures())
	}
	return nil
}
