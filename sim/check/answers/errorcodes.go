package answers

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// handledErrors lists the error codes of one API for which Kafka's Java client has a case. It passes any
// other code to the application as an unexpected, fatal error. franz-go retries many of those, so the
// history does not reveal them.
type handledErrors struct {
	codes []*kerr.Error
	// retriable is set if the client also retries every error that the protocol calls retriable.
	retriable bool
}

var (
	coordinatorErrors = []*kerr.Error{kerr.CoordinatorNotAvailable, kerr.NotCoordinator, kerr.GroupAuthorizationFailed}
	classicErrors     = slices.Concat(coordinatorErrors, []*kerr.Error{kerr.RebalanceInProgress, kerr.UnknownMemberID, kerr.FencedInstanceID})
	heartbeatErrors   = slices.Concat(coordinatorErrors, []*kerr.Error{
		kerr.CoordinatorLoadInProgress, kerr.TopicAuthorizationFailed, kerr.InvalidRequest, kerr.GroupMaxSizeReached, kerr.UnsupportedAssignor,
		kerr.UnsupportedVersion, kerr.FencedMemberEpoch, kerr.UnknownMemberID, kerr.GroupIDNotFound,
	})
	partitionErrors = []*kerr.Error{
		kerr.NotLeaderForPartition, kerr.ReplicaNotAvailable, kerr.KafkaStorageError, kerr.FencedLeaderEpoch, kerr.UnknownLeaderEpoch, kerr.OffsetNotAvailable,
		kerr.UnknownTopicOrPartition, kerr.UnknownTopicID, kerr.InconsistentTopicID, kerr.TopicAuthorizationFailed, kerr.UnknownServerError, kerr.CorruptMessage,
	}
	transactionErrors = []*kerr.Error{
		kerr.InvalidProducerEpoch, kerr.ProducerFenced, kerr.TransactionalIDAuthorizationFailed, kerr.TransactionAbortable,
		kerr.ConcurrentTransactions, kerr.InvalidTxnState, kerr.UnknownProducerID, kerr.InvalidProducerIDMapping,
	}
)

func handled(retriable bool, common []*kerr.Error, more ...*kerr.Error) handledErrors {
	return handledErrors{slices.Concat(common, more), retriable}
}

// handledByAPI has a row for each API whose errors the Java client enumerates.
var handledByAPI = map[kmsg.Key]handledErrors{
	kmsg.JoinGroup: handled(false, classicErrors, kerr.CoordinatorLoadInProgress, kerr.MemberIDRequired, kerr.InconsistentGroupProtocol,
		kerr.InvalidSessionTimeout, kerr.InvalidGroupID, kerr.GroupMaxSizeReached, kerr.UnsupportedVersion),
	kmsg.SyncGroup: handled(false, classicErrors, kerr.IllegalGeneration),
	kmsg.Heartbeat: handled(false, classicErrors, kerr.IllegalGeneration),
	kmsg.OffsetCommit: handled(false, classicErrors, kerr.IllegalGeneration, kerr.StaleMemberEpoch, kerr.GroupIDNotFound, kerr.CoordinatorLoadInProgress, kerr.RequestTimedOut,
		kerr.UnknownTopicOrPartition, kerr.UnknownTopicID, kerr.TopicAuthorizationFailed, kerr.OffsetMetadataTooLarge, kerr.InvalidCommitOffsetSize),
	kmsg.OffsetFetch:            handled(true, coordinatorErrors, kerr.UnknownMemberID, kerr.StaleMemberEpoch, kerr.TopicAuthorizationFailed),
	kmsg.ConsumerGroupHeartbeat: handled(false, heartbeatErrors, kerr.UnreleasedInstanceID, kerr.FencedInstanceID, kerr.InvalidRegularExpression),
	kmsg.ShareGroupHeartbeat:    handled(false, heartbeatErrors),
	kmsg.Fetch: handled(false, partitionErrors, kerr.OffsetOutOfRange, kerr.OffsetMovedToTieredStorage,
		kerr.FetchSessionIDNotFound, kerr.InvalidFetchSessionEpoch, kerr.FetchSessionTopicIDError),
	kmsg.ShareFetch: handled(false, partitionErrors, kerr.GroupAuthorizationFailed,
		kerr.ShareSessionNotFound, kerr.InvalidShareSessionEpoch, kerr.ShareSessionLimitReached),
	kmsg.FindCoordinator:    handled(true, coordinatorErrors, kerr.TransactionalIDAuthorizationFailed),
	kmsg.InitProducerID:     handled(true, transactionErrors, kerr.ClusterAuthorizationFailed, kerr.InvalidTransactionTimeout),
	kmsg.AddPartitionsToTxn: handled(true, transactionErrors, kerr.TopicAuthorizationFailed, kerr.OperationNotAttempted),
	kmsg.AddOffsetsToTxn:    handled(true, transactionErrors, kerr.GroupAuthorizationFailed),
	kmsg.EndTxn:             handled(true, transactionErrors),
	kmsg.TxnOffsetCommit: handled(true, transactionErrors, kerr.GroupAuthorizationFailed, kerr.TopicAuthorizationFailed, kerr.GroupIDNotFound,
		kerr.FencedInstanceID, kerr.UnknownMemberID, kerr.IllegalGeneration, kerr.OffsetMetadataTooLarge),
}

// isUnexpected reports whether the Java client has no case for an error code in an API.
func isUnexpected(api kmsg.Key, code int16) bool {
	row, enumerated := handledByAPI[api]
	err := kerr.TypedErrorForCode(code)
	return enumerated && !slices.Contains(row.codes, err) && !(row.retriable && err.Retriable)
}
