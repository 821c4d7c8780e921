// Package readonly creates Kafka clients that can't change a cluster. They are used for dry runs,
// and for computing plans that the user has not confirmed yet.
//
// Requests are checked when they are written to the connection, so no client API can bypass the
// check. The check uses an allow-list, so a Kafka API that is added later is rejected until it is
// listed here.
package readonly

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"net"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/protocol/backuprpc"
	"odradek/broker/protocol/changes"
	"odradek/broker/wire"
)

// ErrWrite is the error of a request that was not sent because it could change the cluster.
var ErrWrite = errors.New("rejected by a read-only client")

// Dial opens a connection, as for [kgo.Dialer]. It includes the TLS handshake, if there is one.
type Dial = func(ctx context.Context, network, address string) (net.Conn, error)

// Guard returns a Dial whose connections send read-only requests and reject all others.
func Guard(dial Dial) Dial {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return guardedConn{conn}, nil
	}
}

// Clone returns a read-only client with the options of another one. The caller closes it.
func Clone(client *kgo.Client) (*kgo.Client, error) {
	dial := client.OptValue(kgo.Dialer).(Dial)
	return kgo.NewClient(append(slices.Clone(client.Opts()), kgo.Dialer(Guard(dial)))...)
}

type guardedConn struct{ net.Conn }

// Write sends p if it is a read-only request. It relies on franz-go writing exactly one complete
// request per call, and rejects any other data.
func (c guardedConn) Write(p []byte) (int, error) {
	const sizeBytes = 4
	if len(p) < sizeBytes || int64(binary.BigEndian.Uint32(p)) != int64(len(p)-sizeBytes) {
		return 0, fmt.Errorf("incomplete request %w", ErrWrite)
	}
	if frame := p[sizeBytes:]; !isReadOnly(frame) {
		return 0, fmt.Errorf("%s request %w", kmsg.NameForKey(wire.KeyOf(frame)), ErrWrite)
	}
	return c.Conn.Write(p)
}

// readKeys lists the APIs that are read-only regardless of a request's content. Strictly, a
// cluster's first FindCoordinator request creates the coordinator's internal topic. It is allowed
// anyway, because no group can be read without it.
var readKeys = []kmsg.Key{
	kmsg.ApiVersions, kmsg.SASLHandshake, kmsg.SASLAuthenticate, kmsg.GetTelemetrySubscriptions, kmsg.PushTelemetry,
	kmsg.Fetch, kmsg.ListOffsets, kmsg.OffsetForLeaderEpoch, kmsg.DescribeTopicPartitions,
	kmsg.FindCoordinator, kmsg.ListGroups, kmsg.OffsetFetch, kmsg.DescribeShareGroupOffsets,
	kmsg.DescribeGroups, kmsg.ConsumerGroupDescribe, kmsg.ShareGroupDescribe, kmsg.StreamsGroupDescribe,
	kmsg.DescribeProducers, kmsg.DescribeTransactions, kmsg.ListTransactions,
	kmsg.DescribeCluster, kmsg.DescribeQuorum, kmsg.DescribeLogDirs, kmsg.ListPartitionReassignments,
	kmsg.DescribeConfigs, kmsg.ListConfigResources, kmsg.DescribeACLs, kmsg.DescribeClientQuotas,
	kmsg.DescribeUserSCRAMCredentials, kmsg.DescribeDelegationToken,
}

// isReadOnly reports whether the request in a frame leaves the cluster unchanged.
func isReadOnly(frame []byte) bool {
	if slices.Contains(readKeys, kmsg.Key(wire.KeyOf(frame))) {
		return true
	}
	_, req, err := wire.Parse(frame, func(int16) (int16, int16, bool) { return 0, math.MaxInt16, true })
	if err != nil {
		return false
	}
	switch req := req.(type) {
	case *kmsg.MetadataRequest:
		// Before version 4, a request for a topic always allows its creation.
		return len(req.Topics) == 0 || req.Version >= 4 && !req.AllowAutoTopicCreation
	case *kmsg.CreateTopicsRequest:
		return req.ValidateOnly
	case *kmsg.CreatePartitionsRequest:
		return req.ValidateOnly
	case *kmsg.IncrementalAlterConfigsRequest:
		return req.ValidateOnly
	case *kmsg.AlterClientQuotasRequest:
		return req.ValidateOnly
	case *kmsg.UpdateFeaturesRequest:
		return req.ValidateOnly
	case *kmsg.AlterReplicaLogDirsRequest:
		op, body, ok := backuprpc.Of(req)
		return ok && (op == backuprpc.Describe || changes.IsReadOnly(op, body))
	}
	return false
}
