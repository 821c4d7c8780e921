package parts

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"odradek/chaos"
	"odradek/chaos/oracle"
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
	*Context
	check.Restore
	history bytes.Buffer // of the restorer
	// failure describes why the restorer has not finished, and is empty once it has.
	failure string
}

// Restore requests a backup, destroys the cluster at the end of the run, and restores a new one.
func Restore(c *Context) Part {
	if c.Plan.Restore == nil {
		return Part{}
	}
	r := &restoration{Context: c}
	r.KeepsOffsets = len(c.Plan.Copiers) == 0 // only copiers have output
	task := c.Tasks.Client(guest.RoleBackup, backupName, c.Plan.Phases.End()+chaos.Duration(restoreTime))
	task.BackupNs = int64(c.Plan.Restore.BackupAt)
	return Part{Clients: []Client{{task, Handlers{Stdout: r.backupStdout}}}, Finish: r.restore, Check: r.check}
}

// restorer returns the task of the client that restores the new cluster, and then uses it.
func (r *restoration) restorer() guest.Task {
	task := r.Tasks.Client(guest.RoleRestore, restorerName, r.Plan.Phases.End()+chaos.Duration(restoreTime)-FinalMargin)
	task.Cluster, task.Groups, task.Store, task.Seeds = r.Plan.AtEnd(), r.Plan.GroupNames(), storeAddress, peerSeeds(r.Plan.Cluster.Nodes)
	task.Cluster.Mechanism, task.Timeless = "", r.Plan.Timeless()
	if task.KeepOffsets = r.KeepsOffsets; !task.KeepOffsets {
		task.Groups = append(task.Groups, chaos.CopierGroup)
	}
	return task
}

// restore destroys the cluster and its clients, and runs until a new one is restored and read.
func (r *restoration) restore() error {
	r.Log("fault", r.Simulation.Now(), "all nodes are wiped")
	r.CrashClients()
	var all chaos.Act
	for number := 1; number <= r.Plan.Cluster.Nodes; number++ {
		all.Nodes = append(all.Nodes, number)
		task := peerTask(number, r.Plan.Cluster.Nodes, r.Plan.Cluster.SettingsOf(number))
		useStore(&task)
		r.Start(addPeer(r.Context, number, task))
	}
	if err := r.Faults.Wipe(all); err != nil {
		return err
	}
	r.failure = "the restore did not finish"
	task := r.restorer()
	task.Seed, task.Interruptions, task.LostObjects = r.Plan.Seed, r.Plan.Restore.Interruptions, r.Checks.LoseObjects()
	r.Lost = task.LostObjects
	r.Start(r.Add("10.0.1.253", task, Handlers{Stdout: r.restorerStdout, Exited: r.restorerEnded}))
	return r.Simulation.Run(r.Simulation.Now().Add(restoreTime))
}

func (r *restoration) restorerStdout(_ clock.Time, line []byte) {
	r.history.Write(append(slices.Clip(line), '\n'))
}

// backupStdout handles the report of the backup.
func (r *restoration) backupStdout(at clock.Time, line []byte) {
	r.Log(backupName, at, string(line))
	if err := json.Unmarshal(line, &r.Covered); err != nil {
		r.Fail(fmt.Errorf("the report of the backup: %w", err))
	}
}

// restorerEnded ends the run.
func (r *restoration) restorerEnded(exit host.Exit) {
	r.failure = ""
	if exit.Own() {
		r.failure = fmt.Sprintf("%s %s: %s", restorerName, exit, strings.Join(exit.Stderr[max(len(exit.Stderr)-3, 0):], "; "))
	}
	r.Simulation.Stop()
}

// check compares the restored cluster with the history of the destroyed one.
func (r *restoration) check(before *history.Table) error {
	switch {
	case r.Covered == nil:
		r.Report("no-progress", "the backup did not succeed before the cluster was destroyed")
	case r.failure != "":
		r.Report("restore-failed", r.failure)
	default:
		var err error
		if _, r.After, err = oracle.CompleteHistory(history.Header{Run: restorerName}, r.history.Bytes(), nil); err != nil {
			return err
		}
		r.Before = before
		r.Checks.Restored(r.Simulation.Now(), r.Restore)
	}
	return nil
}
