//go:build wasip1

package main

import (
	"errors"
	"slices"
	"strings"

	"odradek/broker/controller"
	"odradek/broker/env"
	"odradek/sim/guest"
)

// recoverQuorum does what `odradek quorum recover --execute` does on a stopped node.
func recoverQuorum(task guest.Task, disk env.Disk) error {
	dirs := strings.Split(task.Settings["log.dirs"], ",")
	i := slices.IndexFunc(dirs, func(dir string) bool { return controller.HasQuorumLog(disk, dir) })
	if i < 0 {
		return errors.New("no directory of log.dirs has a quorum log")
	}
	recovery, err := controller.PlanRecovery(disk, dirs[i])
	if err != nil {
		return err
	}
	return recovery.Execute()
}
