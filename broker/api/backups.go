package api

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/protocol/backuprpc"
)

// backupCall authorizes and executes a call of package backuprpc.
func (h *Handler) backupCall(ctx context.Context, c call, op backuprpc.Operation, body []byte) *kmsg.AlterReplicaLogDirsResponse {
	needed := OpAlter
	if op.BetweenBrokers() {
		needed = OpClusterAction
	}
	if !h.authorizeCluster(c, needed) {
		return backuprpc.Response(nil, fmt.Errorf("%s on the cluster is required: %w", needed, kerr.ClusterAuthorizationFailed))
	}
	defer meterOf(ctx).pause()()
	return backuprpc.Response(h.Backups(ctx, op, body))
}
