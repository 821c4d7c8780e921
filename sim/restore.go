package sim

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"odradek/chaos"
	"odradek/linearizability/history"
	"odradek/sim/check"
	"odradek/sim/clock"
	"odradek/sim/guest"
	"odradek/sim/host"
)

// The clients of a plan with a restore.
const (
	backupName   = "backup"
	restorerName = "restorer"
)

// restoreTime is how long the new cluster may take to form, to be restored, and to be read.
const restoreTime = 40 * time.Second

// restoration is the state of a plan's restore (chaos.ClusterRestore).
type restoration struct {
	check.Restore
	history bytes.Buffer // of the restorer
	// failure describes why the restorer has not finished, and is empty once it has.
	failure string
}

// backup returns the task of the client that requests the backup.
func (t tasks) backup() guest.Task {
	task := t.client(guest.RoleBackup, backupName, t.plan.Phases.End()+chaos.Duration(restoreTime))
	task.BackupNs = int64(t.plan.Restore.BackupAt)
	return task
}

// restorer returns the task of the client that restores the new cluster, and then uses it.
func (t tasks) restorer() guest.Task {
	task := t.client(guest.RoleRestore, restorerName, t.plan.Phases.End()+chaos.Duration(restoreTime)-finalMargin)
	task.Cluster, task.Groups, task.Store, task.Seeds = t.plan.AtEnd(), t.plan.GroupNames(), storeAddress, peerSeeds(t.plan.Cluster.Nodes)
	task.Cluster.Mechanism, task.Timeless = "", t.plan.Timeless()
	return task
}

// restore destroys the cluster and its clients, and runs until a new one is restored and read.
func (r *run) restore() error {
	if r.plan.Restore == nil || r.failure != nil {
		return nil
	}
	r.log("fault", r.simulation.Now(), "all nodes are wiped")
	for _, n := range r.clients {
		n.Crash()
	}
	var all chaos.Act
	for number := 1; number <= r.plan.Cluster.Nodes; number++ {
		all.Nodes = append(all.Nodes, number)
		task := peerTask(number, r.plan.Cluster.Nodes, r.plan.Cluster.SettingsOf(number))
		r.tasks.useStore(&task)
		n, err := r.add(peerAddress(number), task)
		r.peers = append(r.peers, n)
		r.start(n, err)
	}
	if err := r.target.Wipe(all); err != nil {
		return err
	}
	r.restoration.failure = "the restore did not finish"
	task := r.tasks.restorer()
	task.Seed, task.Interruptions, task.LostObjects = r.plan.Seed, r.plan.Restore.Interruptions, r.checks.LoseObjects()
	r.restoration.Lost = task.LostObjects
	r.start(r.add("10.0.1.253", task))
	return r.simulation.Run(r.simulation.Now().Add(restoreTime))
}

// restoreStdout handles a line from one of the restore's clients.
func (r *run) restoreStdout(n *host.Node, at clock.Time, line []byte) {
	if n.Name() == restorerName {
		r.restoration.history.Write(append(slices.Clip(line), '\n'))
		return
	}
	r.log(backupName, at, string(line))
	if err := json.Unmarshal(line, &r.restoration.Covered); err != nil {
		r.fail(fmt.Errorf("the report of the backup: %w", err))
	}
}

// restorerEnded ends the run.
func (r *run) restorerEnded(exit host.Exit) {
	r.restoration.failure = ""
	if exit.Own() {
		r.restoration.failure = fmt.Sprintf("%s %s: %s", restorerName, exit, strings.Join(exit.Stderr[max(len(exit.Stderr)-3, 0):], "; "))
	}
	r.simulation.Stop()
}

// checkRestore compares the restored cluster with the history of the destroyed one.
func (r *run) checkRestore(before *history.Table) error {
	switch {
	case r.plan.Restore == nil:
		return nil
	case r.restoration.Covered == nil:
		r.violate("no-progress", "the backup did not succeed before the cluster was destroyed")
	case r.restoration.failure != "":
		r.violate("restore-failed", r.restoration.failure)
	default:
		header, err := history.AppendHeader(nil, history.Header{Run: restorerName})
		if err != nil {
			return err
		}
		if r.restoration.After, err = history.Collect(bytes.NewReader(append(header, r.restoration.history.Bytes()...))); err != nil {
			return err
		}
		r.restoration.Before = before
		r.checks.Restored(r.simulation.Now(), r.restoration.Restore)
	}
	return nil
}
