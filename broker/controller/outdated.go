package controller

import (
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/metadata"
)

// logOutdated logs that a node's registration was rejected because its release can't read the
// cluster's metadata. The rejected node itself logs only an unsupported version error if it runs an
// older release. This message explains the cause to an operator who has downgraded that node.
func (c *Controller) logOutdated(req *kmsg.BrokerRegistrationRequest, resp *kmsg.BrokerRegistrationResponse) {
	if resp.ErrorCode != kerr.UnsupportedVersion.Code || !c.notices.due(fmt.Sprintf("outdated node %d", req.BrokerID), time.Now()) {
		return
	}
	c.cfg.Logger.Error("node refused: its release does not know the features that the cluster has finalized; start it with the release that the other nodes run",
		"node", req.BrokerID, "metadata.version", metadata.LevelName(c.Image().Level()))
}
