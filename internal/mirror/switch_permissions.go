package mirror

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// permits reports whether a bit set of authorized operations includes op. A negative value means
// that the broker did not report the operations. permits then returns true, and a missing
// permission shows up when the actual request fails.
func permits(authorized int32, op kmsg.ACLOperation) bool {
	return authorized < 0 || authorized&(1<<op) != 0
}

// clusterOperations returns what the client may do with the cluster, or -1 if that is unknown.
func clusterOperations(ctx context.Context, client *kgo.Client) int32 {
	request := kmsg.NewPtrDescribeClusterRequest()
	request.IncludeClusterAuthorizedOperations = true
	response, err := request.RequestWith(ctx, client)
	if err != nil || response.ErrorCode != 0 || response.ClusterAuthorizedOperations == 0 {
		return -1
	}
	return response.ClusterAuthorizedOperations
}

// missingOnTopics returns the permissions that the client is known to lack for reading topics and,
// if write is set, for creating and writing them.
func missingOnTopics(ctx context.Context, client *kgo.Client, write bool, names ...string) (missing []string, err error) {
	if len(names) == 0 {
		return nil, nil
	}
	request := kmsg.NewPtrMetadataRequest()
	request.IncludeTopicAuthorizedOperations = true
	for _, name := range names {
		request.Topics = append(request.Topics, kmsg.MetadataRequestTopic{Topic: &name})
	}
	response, err := request.RequestWith(ctx, client)
	if err != nil {
		return nil, err
	}
	for _, topic := range response.Topics {
		if topic.Topic == nil {
			continue
		}
		var lacks []string
		hidden := topic.ErrorCode == kerr.TopicAuthorizationFailed.Code
		if topic.ErrorCode != 0 {
			forgetTopic(client, *topic.Topic)
		}
		if write && (hidden || topic.ErrorCode == kerr.UnknownTopicOrPartition.Code) {
			created, err := kadm.NewClient(client).ValidateCreateTopics(ctx, 1, 1, nil, *topic.Topic)
			if errors.Is(errors.Join(err, created[*topic.Topic].Err), kerr.TopicAuthorizationFailed) {
				lacks = append(lacks, "Create")
			} else if err != nil {
				return nil, err
			}
		}
		// Read and Write each imply Describe, so a user who can't describe the topic has neither.
		// AuthorizedOperations is only reliable for topics that exist.
		denied := func(op kmsg.ACLOperation) bool {
			return hidden || topic.ErrorCode == 0 && !permits(topic.AuthorizedOperations, op)
		}
		if denied(kmsg.ACLOperationRead) {
			lacks = append(lacks, "Read")
		}
		if write && denied(kmsg.ACLOperationWrite) {
			lacks = append(lacks, "Write")
		}
		if len(lacks) > 0 {
			missing = append(missing, strings.Join(lacks, ", ")+" on topic "+*topic.Topic)
		}
	}
	slices.Sort(missing)
	return missing, nil
}

// forgetTopic removes a topic from the client's metadata cache, after a request for it by name has
// failed. Otherwise the cached error would appear in the next listing of all topics, and an
// authorization error would fail that listing.
func forgetTopic(client *kgo.Client, name string) { client.PurgeTopicsFromClient(name) }

// missingForFence returns the permissions that the source's user needs to block writes to the
// topics, and is known to lack.
func (s *Switch) missingForFence(ctx context.Context) (missing []string, err error) {
	switch s.entry.Fence {
	case byACL:
		if len(fenceRules(s.entry.Topics)) > 0 && !permits(clusterOperations(ctx, s.link.sourceClient), kmsg.ACLOperationAlter) {
			missing = append(missing, "Alter on the cluster")
		}
	case readOnly:
		responses, err := validateReadOnly(ctx, s.link.source, s.Topics)
		if err != nil {
			return nil, err
		}
		for _, response := range responses {
			if errors.Is(response.Err, kerr.TopicAuthorizationFailed) {
				missing = append(missing, "AlterConfigs on topic "+response.Name)
			}
		}
	}
	slices.Sort(missing)
	return missing, nil
}

// missingPermissions returns a message for each permission that is missing for the switch, beyond
// those that mirroring needs. Brokers report little about a topic that does not exist. The switch
// therefore repeats this check once the journal and the mirror topics exist, before it stops
// producers.
func (s *Switch) missingPermissions(ctx context.Context) (problems []string, err error) {
	l := s.link
	check := func(cluster, purpose string, missing []string, failure error) {
		if failure != nil {
			err = errors.Join(err, fmt.Errorf("%s: %w", cluster, failure))
		} else if len(missing) > 0 {
			problems = append(problems, fmt.Sprintf("the user of the %s needs %s, %s", cluster, summarize(missing), purpose))
		}
	}
	missing, failure := missingOnTopics(ctx, l.sourceClient, true, JournalTopic)
	check("source", "to record the steps of the switch", missing, failure)
	missing, failure = s.missingForFence(ctx)
	check("source", "to stop producers", missing, failure)
	compared := slices.DeleteFunc(slices.Clone(s.Topics), func(name string) bool { return s.options.SkipCheck && name != schemasTopic })
	missing, failure = missingOnTopics(ctx, l.targetClient, false, compared...)
	check("target", "to compare records", missing, failure)
	if !l.sameOffsets {
		missing, failure = missingOnTopics(ctx, l.targetClient, true, stateTopic(l.sourceID))
		check("target", "to record the handover", missing, failure)
	}
	return problems, err
}

// verifyPermissions fails if a permission is missing.
func (s *Switch) verifyPermissions(ctx context.Context) error {
	if err := s.link.probeState(ctx); err != nil {
		return err
	}
	problems, err := s.missingPermissions(ctx)
	if len(problems) > 0 {
		return permanentf("%s", strings.Join(problems, "; "))
	}
	return err
}
