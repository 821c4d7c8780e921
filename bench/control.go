package bench

import (
	"context"

	"odradek/chaos/driver"
)

// Control is an external command that manages the processes of a cluster's nodes by node ID, for
// any broker implementation:
//
//	COMMAND status       prints one line per node: "node 1 pid 4711" or "node 1 down"
//	COMMAND start N      starts a stopped node, and returns when it is serving
//	COMMAND disk N JSON  slows its disk: {"factor": 50}, {"stall": true}, or {} to restore it
//
// The disk subcommand is optional. COMMAND may include arguments, separated by spaces.
type Control string

func (c Control) driver() driver.Driver { return driver.Driver{Command: string(c)} }

// PIDs returns the process IDs of the running nodes, by node ID.
func (c Control) PIDs(ctx context.Context) (map[int]int, error) { return c.driver().PIDs(ctx) }

// Start starts a stopped node, and returns when it is serving.
func (c Control) Start(ctx context.Context, node int) error { return c.driver().Start(ctx, node) }
