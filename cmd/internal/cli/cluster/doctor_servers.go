package cluster

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/cmd/internal/cli/remote"
	"odradek/internal/admin/doctor"
)

// compareServers returns a finding if bootstrap servers belong to different clusters. It ignores those
// that don't respond in time.
func compareServers(ctx context.Context, servers []string, options []kgo.Opt) []doctor.Finding {
	if len(servers) < 2 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, remote.QueryTimeout)
	defer cancel()
	type response struct{ server, cluster string }
	responses := make(chan response, len(servers))
	for _, server := range servers {
		go func() { responses <- response{server, clusterID(ctx, server, options)} }()
	}
	members := map[string][]string{}
	for range servers {
		select {
		case r := <-responses:
			members[r.cluster] = append(members[r.cluster], r.server)
		case <-ctx.Done(): // which does not stop a connection attempt
		}
	}
	delete(members, "")
	if len(members) < 2 {
		return nil
	}
	var clusters []string
	for _, id := range slices.Sorted(maps.Keys(members)) {
		slices.Sort(members[id])
		clusters = append(clusters, id+" at "+strings.Join(members[id], ", "))
	}
	return []doctor.Finding{{
		Urgency: doctor.Critical,
		What:    "the bootstrap servers belong to different clusters, over which clients spread their records: " + strings.Join(clusters, "; "),
		Remedy:  "Give clients the servers of one cluster. To form a single cluster, save each node's records, and start the nodes on empty directories with the same controller.quorum.voters",
	}}
}

// clusterID returns "" if the server does not respond.
func clusterID(ctx context.Context, server string, options []kgo.Opt) string {
	client, err := kgo.NewClient(append(slices.Clip(options), kgo.SeedBrokers(server), kgo.RequestRetries(0))...)
	if err != nil {
		return ""
	}
	defer client.Close()
	metadata, _ := kadm.NewClient(client).BrokerMetadata(ctx)
	return metadata.Cluster
}
