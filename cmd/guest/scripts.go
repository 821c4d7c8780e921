//go:build wasip1

package main

import (
	"bufio"
	"context"
	"fmt"
	"maps"
	"net"
	"os"

	"odradek/broker/env"
	"odradek/chaos"
	"odradek/sim/guest"
	"odradek/sim/vectors"
)

// runScripts runs the client or the broker for a part of the scripted requests.
func runScripts(task guest.Task, world env.Env) error {
	part, err := vectors.NewPart(task.Number, chaos.ConformanceParts)
	if err != nil {
		return err
	}
	if task.Role == guest.RoleScriptsBroker {
		maps.Copy(task.Settings, part.Settings)
		return serve(task, world)
	}
	dial := func(ctx context.Context) (net.Conn, error) { return world.Net.Dial(ctx, task.Seeds[0]) }
	input := bufio.NewReader(os.Stdin)
	return part.Run(context.Background(), dial, func() error {
		fmt.Println("restart")
		_, err := input.ReadString('\n')
		return err
	})
}
