package check

import (
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"slices"

	"odradek/chaos"
	"odradek/chaos/migrate"
	"odradek/chaos/result"
	"odradek/sim/clock"
)

// Migration checks the guarantees of `odradek mirror switch`, using the reports of the client that
// runs the migration. After a successful switch, every topic, record, setting and group position
// must be on the target and stay there. After a failed switch, the source must be writable and the
// target must not have taken over.
type Migration struct {
	plan     *chaos.Migration
	report   Reporter
	switched int
	finished bool
}

// NewMigration returns the check. The plan may be nil.
func NewMigration(plan *chaos.Migration, report Reporter) *Migration {
	return &Migration{plan: plan, report: report}
}

// Take checks one line of the operator's output.
func (m *Migration) Take(at clock.Time, line []byte) error {
	var r migrate.Report
	if err := json.Unmarshal(line, &r); err != nil {
		return fmt.Errorf("report of the migration: %w", err)
	}
	violate := func(kind, format string, args ...any) {
		m.report.Violate(result.Violation{Kind: kind, At: at.Sub(0), Words: fmt.Sprintf("move %d: ", r.Move) + fmt.Sprintf(format, args...)})
	}
	switch r.Outcome {
	case migrate.Finished:
		m.finished = true
	case migrate.Reverted:
		m.checkReverted(&r, violate)
	case migrate.Switched:
		m.switched++
		m.checkSwitched(&r, violate)
	}
	return nil
}

// Judge reports a migration that did not finish although the faults were over.
func (m *Migration) Judge(at clock.Time, reason string) {
	if m.plan != nil && !m.finished {
		m.report.Violate(result.Violation{Kind: "switch-stuck", At: at.Sub(0), Words: fmt.Sprintf("move %d did not succeed: %s", m.switched+1, reason)})
	}
}

type violateFunc func(kind, format string, args ...any)

func (m *Migration) checkReverted(r *migrate.Report, violate violateFunc) {
	if r.Different {
		violate("switch-rejects-copy", "the switch rejected a correct copy: %s", r.Error)
	}
	for _, name := range slices.Sorted(maps.Keys(r.Source)) {
		for index, p := range r.Source[name].Partitions {
			if p.WriteError+p.ReadError != "" {
				violate("source-locked", "%s-%d rejects clients (%s%s) after the switch ended with: %s", name, index, p.WriteError, p.ReadError, r.Error)
				return
			}
		}
		ownSchemas := name == chaos.SchemasTopic && m.plan.OwnSchemas
		// From the second move on, the target may still have ordinary topics from an earlier move.
		if target := r.Target[name]; r.Move == 1 && r.SameOffsets && target != nil && target.Settings[migrate.MirrorSource] == "" && !ownSchemas {
			violate("both-writable", "%s is promoted at the target after the switch ended with: %s", name, r.Error)
		}
	}
}

func (m *Migration) checkSwitched(r *migrate.Report, violate violateFunc) {
	if m.plan.ShareGroup && len(r.GroupSettings) == 0 {
		violate("switch-loses-setting", "the share group has no settings at the target")
	}
	if len(r.Lost) > 0 {
		violate("gap-unreported", "the switch succeeded although records of %v were deleted before they were copied", r.Lost)
	}
	for _, name := range slices.Sorted(maps.Keys(r.Source)) {
		source, target := r.Source[name], r.Target[name]
		if target == nil || len(target.Partitions) < len(source.Partitions) {
			violate("switch-loses-topic", "the target lacks topic %s or some of its %d partitions", name, len(source.Partitions))
			continue
		}
		for _, key := range slices.Sorted(maps.Keys(source.Settings)) {
			if key != migrate.MirrorSource && source.Settings[key] != target.Settings[key] {
				violate("switch-loses-setting", "%s has %s=%s at the source and %s at the target", name, key, source.Settings[key], target.Settings[key])
			}
		}
		_, compacted := m.plan.Owns(name)
		for index, theirs := range source.Partitions {
			ours, partition := target.Partitions[index], fmt.Sprintf("%s-%d", name, index)
			switch {
			case theirs.ReadError != "":
				violate("source-locked", "%s can't be read at the source after the switch: %s", partition, theirs.ReadError)
			case ours.WriteError+ours.ReadError != "":
				violate("switch-loses-topic", "%s rejects clients at the target: %s%s", partition, ours.WriteError, ours.ReadError)
			case theirs.WriteError == "":
				violate("both-writable", "%s accepts records at the source after the switch", partition)
			default:
				if detail := differentRecords(theirs.Records, ours.Records, compacted, r.SameOffsets); detail != "" {
					violate("switch-loses-records", "%s: %s", partition, detail)
				} else if detail := differentPositions(theirs, ours); detail != "" {
					violate("switch-loses-position", "%s: %s", partition, detail)
				}
			}
		}
	}
}

// differentRecords compares the records that consumers get. The target may have older records that
// the source has deleted. Compacted logs are compared by the latest record of each key.
func differentRecords(source, target []migrate.Record, compacted, sameOffsets bool) string {
	if compacted {
		source, target = latestByKey(source), latestByKey(target)
		if len(target) > len(source) {
			return fmt.Sprintf("the source has the keys of %v, the target those of %v", source, target)
		}
	}
	if len(target) < len(source) {
		return fmt.Sprintf("the source has %d records, the target only %d", len(source), len(target))
	}
	older := target[:len(target)-len(source)]
	for i, original := range source {
		if copied := target[len(older)+i]; copied.ID != original.ID || copied.Key != original.Key || sameOffsets && copied.Offset != original.Offset {
			return fmt.Sprintf("the source has %+v where the target has %+v", original, copied)
		}
	}
	return ""
}

func latestByKey(records []migrate.Record) (latest []migrate.Record) {
	for _, r := range records {
		latest = append(slices.DeleteFunc(latest, func(old migrate.Record) bool { return old.Key == r.Key }), r)
	}
	return latest
}

// differentPositions checks that every group has the same records left to read in both clusters. Only
// a group that has committed during a switch may repeat records, back to its earlier position.
func differentPositions(source, target migrate.Partition) string {
	finished := target.Finished
	if _, moved := source.Earlier[migrate.ShareGroup]; moved {
		finished = finished.Within(source.Positions[migrate.ShareGroup], math.MaxInt64)
	}
	if !source.Finished.Contains(finished) {
		return fmt.Sprintf("the share group has finished %v at the source, and %v at the target", source.Finished, target.Finished)
	}
	// A producer's retry may have written an ID twice, so only unique IDs are compared.
	offsets := map[string][]int64{}
	for _, r := range target.Records {
		offsets[r.ID] = append(offsets[r.ID], r.Offset)
	}
	counts := map[string]int{}
	for _, r := range source.Records {
		counts[r.ID]++
	}
	for _, group := range slices.Sorted(maps.Keys(target.Positions)) {
		if _, committed := source.Positions[group]; !committed {
			return fmt.Sprintf("group %s has no position at the source, and is at offset %d at the target", group, target.Positions[group])
		}
	}
	for _, group := range slices.Sorted(maps.Keys(source.Positions)) {
		theirs := source.Positions[group]
		ours, committed := target.Positions[group]
		if !committed {
			return fmt.Sprintf("group %s is at offset %d at the source, and has no position at the target", group, theirs)
		}
		earlier, moved := source.Earlier[group]
		for _, r := range source.Records {
			if moved && earlier <= r.Offset && r.Offset < theirs {
				continue
			}
			if copies := offsets[r.ID]; len(copies) == 1 && counts[r.ID] == 1 && (r.Offset >= theirs) != (copies[0] >= ours) {
				return fmt.Sprintf("group %s is at offset %d at the source and at %d at the target, where the record of offset %d has offset %d", group, theirs, ours, r.Offset, copies[0])
			}
		}
	}
	return ""
}
