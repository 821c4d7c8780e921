package replica

import (
	"fmt"
	"slices"
	"strings"

	"odradek/broker/protocol/problem"
)

// Problems returns the problems of all data directories and their replicas.
func (m *Manager) Problems() (all []problem.Problem) {
	byDir := m.problemsByDir()
	for _, d := range m.dirs {
		all = append(all, byDir[d]...)
	}
	return all
}

// problemsByDir collects the problems of each directory, in the order of the partitions' names.
func (m *Manager) problemsByDir() map[*logDir][]problem.Problem {
	byDir, compacted := map[*logDir][]problem.Problem{}, map[*logDir]int{}
	for _, p := range m.sortedPartitions() {
		p.mu.Lock()
		if p.life.Online() {
			byDir[p.dataDir] = append(byDir[p.dataDir], p.problems()...)
			if p.settings.Log.Compacted {
				compacted[p.dataDir]++
			}
		} else if p.life.Offline() && p.dataDir.failed() == nil {
			detail := fmt.Sprintf("%s: %v", p.life.State(), p.life.Cause())
			byDir[p.dataDir] = append(byDir[p.dataDir], p.problem(problem.ReplicaFailed, 0, 0, detail))
		}
		p.mu.Unlock()
	}
	scrub, _ := m.scrub.get()
	for _, d := range m.dirs {
		byDir[d] = slices.Concat(byDir[d], d.truncatedProblems(), d.strayProblems())
		if d.replaced {
			byDir[d] = append(byDir[d], problem.Problem{Kind: problem.DirectoryReplaced, Detail: "reported until the node restarts"})
		}
		if !scrub.Enabled {
			byDir[d] = append(byDir[d], problem.Problem{Kind: problem.ScrubDisabled, Detail: "log.scrub.enable=false"})
		}
		if setting := m.cleaner.disabledBy(); setting != "" && compacted[d] > 0 {
			detail := fmt.Sprintf("%s; compacted replicas: %d", setting, compacted[d])
			byDir[d] = append(byDir[d], problem.Problem{Kind: problem.CleanerDisabled, Detail: detail})
		}
	}
	return byDir
}

// problems returns the problems of an online replica. p.mu is held.
func (p *Partition) problems() (found []problem.Problem) {
	found = slices.Concat(p.opener.problems(), p.repairer.problems(), p.tiering.problems())
	for _, kind := range problem.Kinds {
		if err := p.failures[kind]; err != nil {
			found = append(found, p.problem(kind, 0, 0, err.Error()))
		}
	}
	return found
}

// problem describes a problem of this replica with the records from start up to end.
func (p *replicaState) problem(kind problem.Kind, start, end int64, detail string) problem.Problem {
	return problem.Problem{
		Kind: kind, Topic: p.topic, Partition: p.index, StartOffset: start, EndOffset: end,
		Detail: strings.ReplaceAll(detail, "\n", "; "), // errors.Join separates by line feeds
	}
}

// recordOutcome stores the result of a background task. A non-nil err is reported to operators as a
// problem of the given kind, until the task next succeeds. p.mu is held.
func (p *replicaState) recordOutcome(kind problem.Kind, err error) {
	if err == nil {
		delete(p.failures, kind)
		return
	}
	if p.failures == nil {
		p.failures = map[problem.Kind]error{}
	}
	p.failures[kind] = err
}
