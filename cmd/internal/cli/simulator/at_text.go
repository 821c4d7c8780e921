package simulator

import (
	"bufio"
	"cmp"
	"fmt"
	"io"
	"strings"

	"odradek/cmd/internal/cli/cmdutil"
	"odradek/sim/goroutines"
	"odradek/sim/simstate"
)

// writeState prints the state of a simulation as text.
func writeState(to io.Writer, s *simstate.State) error {
	out := bufio.NewWriter(to)
	if s.Controller == nil {
		fmt.Fprintln(out, "controller: none elected yet")
	} else {
		fmt.Fprintf(out, "controller: %s, elected in term %d\n", s.Controller.Machine, s.Controller.Term)
	}
	writeSection(out, "active faults", faultRows(s), "FAULT", "MACHINES")
	writeSection(out, "machines", machineRows(s), "MACHINE", "ADDRESS", "PROCESS", "STARTS", "UNSYNCED BYTES")
	writeSection(out, "partitions", partitionRows(s), "PARTITION", "LEADER", "EPOCH", "ISR", "REPLICA", "LOG START", "LOG END", "HIGH WATERMARK", "NOTE")
	writeSection(out, "groups", groupRows(s), "GROUP", "TYPE", "EPOCH", "MEMBER", "HOST", "ASSIGNMENT")
	writeSection(out, "committed offsets", offsetRows(s), "GROUP", "PARTITION", "OFFSET", "NOTE")
	writeSection(out, "open transactions", transactionRows(s), "TRANSACTIONAL ID", "PRODUCER", "EPOCH", "STATE", "AGE", "PARTITIONS")
	writeSection(out, "unsynced files", unsyncedRows(s), "MACHINE", "FILE", "BYTES", "NOTE")
	writeList(out, "unknown", s.Unknown)
	writeList(out, "violations so far", s.Violations)
	for _, m := range s.Machines {
		lines := goroutines.Lines(m.Goroutines)
		if m.StacksUnavailable != "" {
			lines = []string{"stacks unavailable: " + m.StacksUnavailable}
		}
		writeList(out, "goroutines of "+m.Name, lines)
	}
	fmt.Fprintf(out, "\nseed=%d at=%v hash=%s\n", s.Seed, s.At, s.Hash)
	return out.Flush()
}

// writeSection prints a table with a title. Errors surface when out is flushed.
func writeSection(out *bufio.Writer, title string, rows [][]any, columns ...string) {
	if len(rows) == 0 {
		fmt.Fprintf(out, "\n%s: none\n", title)
		return
	}
	var text strings.Builder
	table := cmdutil.NewTable(&text, columns...)
	for _, row := range rows {
		table.Row(row...)
	}
	_ = table.Flush() // a strings.Builder does not fail
	fmt.Fprintf(out, "\n%s:\n", title)
	for line := range strings.Lines(text.String()) {
		fmt.Fprintln(out, " ", strings.TrimRight(line, " \n"))
	}
}

// writeList prints lines with a title, or nothing if there are none.
func writeList(out *bufio.Writer, title string, lines []string) {
	if len(lines) > 0 {
		fmt.Fprintf(out, "\n%s:\n  %s\n", title, strings.Join(lines, "\n  "))
	}
}

// blank is an empty cell. An empty string would be printed as a dash.
const blank = " "

// orUnknown returns the cell of an optional value.
func orUnknown[T any](value *T) any {
	if value == nil {
		return "unknown"
	}
	return *value
}

func faultRows(s *simstate.State) (rows [][]any) {
	for _, f := range s.Faults {
		rows = append(rows, []any{f.Description, strings.Join(f.Machines, ", ")})
	}
	return rows
}

func machineRows(s *simstate.State) (rows [][]any) {
	for _, m := range s.Machines {
		rows = append(rows, []any{m.Name, m.Address, m.Process, m.Starts, m.UnsyncedBytes})
	}
	return rows
}

func partitionRows(s *simstate.State) (rows [][]any) {
	for _, p := range s.Partitions {
		var leader any = p.Leader
		if p.Leader < 0 {
			leader = "none"
		}
		row := []any{p.Name(), leader, p.LeaderEpoch, fmt.Sprint(p.ISR)}
		for _, r := range p.Replicas {
			watermark := orUnknown(r.HighWatermark)
			if r.HighWatermarkSource == simstate.FromCheckpoint {
				watermark = fmt.Sprint(watermark, " (checkpoint)")
			}
			rows = append(rows, append(row, r.Node, orUnknown(r.LogStart), orUnknown(r.LogEnd), watermark, cmp.Or(r.Note, blank)))
			row = []any{blank, blank, blank, blank}
		}
	}
	return rows
}

func groupRows(s *simstate.State) (rows [][]any) {
	for _, g := range s.Groups {
		row := []any{g.ID, g.Type, g.Epoch}
		if len(g.Members) == 0 {
			rows = append(rows, append(row, "none", blank, blank))
		}
		for _, m := range g.Members {
			assignment := cmp.Or(strings.Join(m.Assignment, ", "), "none")
			if len(m.Revoking) > 0 {
				assignment += "; revoking " + strings.Join(m.Revoking, ", ")
			}
			rows = append(rows, append(row, m.ID, m.Host, assignment))
			row = []any{blank, blank, blank}
		}
	}
	return rows
}

func offsetRows(s *simstate.State) (rows [][]any) {
	for _, g := range s.Groups {
		for _, o := range g.Offsets {
			note := blank
			if o.PendingProducer != nil {
				note = fmt.Sprintf("pending in the transaction of producer %d", *o.PendingProducer)
			}
			rows = append(rows, []any{g.ID, o.Name(), o.Offset, note})
		}
	}
	return rows
}

func transactionRows(s *simstate.State) (rows [][]any) {
	for _, t := range s.Transactions {
		var partitions []string
		for _, p := range t.Partitions {
			if p.FirstOffset == nil {
				partitions = append(partitions, p.Name())
			} else {
				partitions = append(partitions, fmt.Sprintf("%s from offset %d", p.Name(), *p.FirstOffset))
			}
		}
		rows = append(rows, []any{orUnknown(t.ID), t.ProducerID, t.ProducerEpoch, t.State, orUnknown(t.Age), strings.Join(partitions, ", ")})
	}
	return rows
}

func unsyncedRows(s *simstate.State) (rows [][]any) {
	for _, m := range s.Machines {
		for _, f := range m.UnsyncedFiles {
			if f.Bytes == 0 { // new empty files would fill the table
				continue
			}
			note := blank
			if !f.NameSynced {
				note = "name not synced"
			}
			rows = append(rows, []any{m.Name, f.Path, f.Bytes, note})
		}
	}
	return rows
}
