// Package admintest sends the administrative requests with which tests set up a cluster.
//
// These requests are not idempotent, and one can take effect although its response is lost, for
// example when the active controller changes. As in Kafka, the forwarding broker or the client then
// repeats the request, and the controller rejects the repetition with an error such as
// TOPIC_ALREADY_EXISTS. The functions of this package accept that error only if the cluster was not
// in the requested state before the request, and is in that state afterwards. They never repeat a
// change themselves.
//
// A test that asserts on the response to a request has to send that request itself.
package admintest

import (
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/protocol/errorcode"
)

// acceptRepetition returns nil if err is the controller's report that the requested state holds,
// and the state did not hold before the request. Otherwise it returns err.
func acceptRepetition(err error, report *kerr.Error, wasNeeded bool) error {
	if wasNeeded && errors.Is(err, report) {
		return nil
	}
	return err
}

// ElectPreferred makes the preferred replica the leader of a partition that has another leader or
// none.
func ElectPreferred(ctx context.Context, client kmsg.Requestor, topic string, partition int32) error {
	return elect(ctx, client, 0, topic, partition, func(p kmsg.MetadataResponseTopicPartition) bool { return p.Leader != p.Replicas[0] })
}

// ElectUnclean elects a leader for a partition that has none, if necessary from outside the ISR.
func ElectUnclean(ctx context.Context, client kmsg.Requestor, topic string, partition int32) error {
	return elect(ctx, client, 1, topic, partition, func(p kmsg.MetadataResponseTopicPartition) bool { return p.Leader < 0 })
}

func elect(ctx context.Context, client kmsg.Requestor, electionType int8, topic string, partition int32, needsElection func(kmsg.MetadataResponseTopicPartition) bool) error {
	partitions, err := describePartitions(ctx, client, topic)
	if err != nil && !errors.Is(err, kerr.UnknownTopicOrPartition) { // The broker may lag the controller.
		return err
	}
	wasNeeded := slices.ContainsFunc(partitions, func(p kmsg.MetadataResponseTopicPartition) bool {
		return p.Partition == partition && needsElection(p)
	})
	req := kmsg.NewPtrElectLeadersRequest()
	req.ElectionType = electionType
	req.Topics = []kmsg.ElectLeadersRequestTopic{{Topic: topic, Partitions: []int32{partition}}}
	resp, err := req.RequestWith(ctx, client)
	if err != nil {
		return err
	}
	if resp.ErrorCode != 0 {
		return kerr.ErrorForCode(resp.ErrorCode)
	}
	result := resp.Topics[0].Partitions[0]
	return acceptRepetition(errorcode.Err(result.ErrorCode, result.ErrorMessage), kerr.ElectionNotNeeded, wasNeeded)
}

// CancelReassignment cancels the reassignment of a partition, which must be in progress and unable
// to complete.
func CancelReassignment(ctx context.Context, client kmsg.Requestor, topic string, partition int32) error {
	list := kmsg.NewPtrListPartitionReassignmentsRequest()
	list.Topics = []kmsg.ListPartitionReassignmentsRequestTopic{{Topic: topic, Partitions: []int32{partition}}}
	listed, err := list.RequestWith(ctx, client)
	if err != nil {
		return err
	}
	req := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	req.Topics = []kmsg.AlterPartitionAssignmentsRequestTopic{{
		Topic: topic, Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Partition: partition}},
	}}
	resp, err := req.RequestWith(ctx, client)
	if err != nil {
		return err
	}
	if resp.ErrorCode != 0 {
		return errorcode.Err(resp.ErrorCode, resp.ErrorMessage)
	}
	result := resp.Topics[0].Partitions[0]
	return acceptRepetition(errorcode.Err(result.ErrorCode, result.ErrorMessage), kerr.NoReassignmentInProgress, len(listed.Topics) > 0)
}

// DeleteSCRAM deletes an existing credential of a user.
func DeleteSCRAM(ctx context.Context, client kmsg.Requestor, user string, mechanism int8) error {
	describe := kmsg.NewPtrDescribeUserSCRAMCredentialsRequest()
	describe.Users = []kmsg.DescribeUserSCRAMCredentialsRequestUser{{Name: user}}
	described, err := describe.RequestWith(ctx, client)
	if err != nil {
		return err
	}
	existed := len(described.Results) == 1 && slices.ContainsFunc(described.Results[0].CredentialInfos,
		func(c kmsg.DescribeUserSCRAMCredentialsResponseResultCredentialInfo) bool {
			return c.Mechanism == mechanism
		})
	req := kmsg.NewPtrAlterUserSCRAMCredentialsRequest()
	req.Deletions = []kmsg.AlterUserSCRAMCredentialsRequestDeletion{{Name: user, Mechanism: mechanism}}
	resp, err := req.RequestWith(ctx, client)
	if err != nil {
		return err
	}
	return acceptRepetition(errorcode.Err(resp.Results[0].ErrorCode, resp.Results[0].ErrorMessage), kerr.ResourceNotFound, existed)
}
