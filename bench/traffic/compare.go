package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"odradek/internal/base/textfile"
)

// nativeWarmupSeconds is enough for odradek to create its internal topics and grow its heap.
const nativeWarmupSeconds = 10

// A cell identifies one round of a row on one side. Rounds count from 0.
type cell struct {
	row, side string
	round     int
}

// result is the saved measurement of a cell. If it has an error, its trials are not published.
type result struct {
	Origin origin  `json:"origin"`
	Scale  float64 `json:"scale"`
	Trials []trial `json:"trials,omitempty"`
	Error  string  `json:"error,omitempty"`
}

func (r result) valid() bool { return r.Error == "" && len(r.Trials) > 0 }

type results map[cell]result

// compare measures the cells that have no result yet, and writes the report of all results.
func (o *options) compare(ctx context.Context) error {
	all, err := o.loadResults()
	if err != nil {
		return err
	}
	for _, zones := range []bool{false, true} {
		cells := slices.DeleteFunc(o.pending(all), func(c cell) bool { return (c.row == zonesRow) != zones })
		if ctx.Err() == nil {
			err = errors.Join(err, o.startAndMeasure(ctx, cells, map[string]*cluster{}, all))
		}
	}
	return errors.Join(err, o.writeReport(all.summary(), all.details()), os.WriteFile(o.reportFile(".svg"), all.chart(), 0o644))
}

// cells returns all cells in the order in which they are measured.
func (o *options) cells() (cells []cell) {
	for _, row := range allRows {
		for round := range o.rounds {
			for _, side := range allSides {
				cells = append(cells, cell{row, side, round})
			}
		}
	}
	return cells
}

func (o *options) selects(c cell) bool {
	return slices.Contains(o.rows, c.row) && (o.sides == nil || slices.Contains(o.sides, c.side))
}

func (o *options) pending(all results) []cell {
	return slices.DeleteFunc(o.cells(), func(c cell) bool {
		return !o.selects(c) || all[c].valid() || c.side == baseline && o.baseline == ""
	})
}

// startAndMeasure starts and warms up a cluster for each side of cells that has none, and then
// measures the cells. Either all or none of them belong to the zones row.
func (o *options) startAndMeasure(ctx context.Context, cells []cell, clusters map[string]*cluster, all results) error {
	i := slices.IndexFunc(cells, func(c cell) bool { return clusters[c.side] == nil })
	if i < 0 {
		return o.measure(ctx, cells, clusters, all)
	}
	side := cells[i].side
	program := map[string]string{odradek: o.program, kafka: filepath.Join(o.peer, "kafka-cluster"), baseline: o.baseline}[side]
	port := o.port + portsPerCluster*slices.Index(allSides, side)
	use := func(c *cluster) error {
		if err := o.warmUp(ctx, c, cells[i]); err != nil {
			return fmt.Errorf("warm up %s: %w", side, err)
		}
		clusters[side] = c
		return o.startAndMeasure(ctx, cells, clusters, all)
	}
	fmt.Println(side, "starts and warms up")
	if cells[i].row == zonesRow {
		return o.withZones(program, port, use)
	}
	return o.withCluster(program, port, directListeners(port), use)
}

// measure continues after a cell has failed, and returns the errors of all cells.
func (o *options) measure(ctx context.Context, cells []cell, clusters map[string]*cluster, all results) (failures error) {
	for _, c := range cells {
		fmt.Println(c.side, c.row, "round", c.round+1)
		trials, err := o.measureCell(ctx, clusters[c.side], c)
		if ctx.Err() != nil {
			return errors.Join(failures, context.Cause(ctx))
		}
		r := result{Origin: clusters[c.side].origin, Scale: o.scale, Trials: trials}
		if err != nil {
			fmt.Println("  failed:", err)
			r.Error = err.Error()
			failures = errors.Join(failures, fmt.Errorf("%s on %s: %w", c.row, c.side, err))
		}
		all[c] = r
		if err := o.save(c, r); err != nil {
			return err
		}
	}
	return failures
}

func (o *options) resultFile(c cell) string {
	return filepath.Join(o.keep, fmt.Sprintf("%s-%s-%d.json", c.row, c.side, c.round+1))
}

// save writes a result atomically, so that an interruption leaves no partial file.
func (o *options) save(c cell, r result) error {
	name := o.resultFile(c)
	text, err := json.Marshal(r)
	if err == nil {
		err = os.WriteFile(name+".tmp", text, 0o644)
	}
	if err != nil {
		return err
	}
	return os.Rename(name+".tmp", name)
}

// loadResults returns the saved results, and deletes those that are to be measured again.
func (o *options) loadResults() (results, error) {
	all := results{}
	var obsolete []string
	for _, c := range o.cells() {
		text, err := os.ReadFile(o.resultFile(c))
		var r result
		if err == nil {
			_, err = textfile.ParseJSON(text, &r, textfile.AnyField)
		}
		switch {
		case errors.Is(err, os.ErrNotExist):
		case o.selects(c) && slices.Contains(o.again, c.side):
			obsolete = append(obsolete, o.resultFile(c))
		case err != nil:
			return nil, fmt.Errorf("%s: %w", o.resultFile(c), err)
		case r.Scale != o.scale:
			return nil, fmt.Errorf("%s was measured at scale %g, not %g: keep the results in another directory", o.resultFile(c), r.Scale, o.scale)
		default:
			all[c] = r
		}
	}
	for _, name := range obsolete {
		if err := os.Remove(name); err != nil {
			return nil, err
		}
	}
	return all, nil
}
