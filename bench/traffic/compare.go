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

// A cell identifies one row on one side.
type cell struct{ row, side string }

// result is the saved measurement of a cell. It has either trials or an error.
type result struct {
	Origin origin  `json:"origin"`
	Scale  float64 `json:"scale"`
	Trials []trial `json:"trials,omitempty"`
	Error  string  `json:"error,omitempty"`
}

type results map[cell]result

// compare measures the cells that have no result yet, and writes the report of all results.
func (o *options) compare(ctx context.Context) error {
	all, err := o.loadResults()
	if err != nil {
		return err
	}
	programs := map[string]string{odradek: o.program, kafka: filepath.Join(o.peer, "kafka-cluster"), baseline: o.baseline}
	for _, side := range allSides {
		if rows := o.pendingRows(all, side); len(rows) > 0 && programs[side] != "" && ctx.Err() == nil {
			fmt.Println(side, "starts and warms up")
			err = errors.Join(err, o.withCluster(programs[side], nil, func(c *cluster) error { return o.measureSide(ctx, c, side, rows, all) }))
		}
	}
	return errors.Join(err, o.writeReport(all.summary(), all.details()), os.WriteFile(o.reportFile(".svg"), all.chart(), 0o644))
}

func (o *options) selects(c cell) bool {
	return (o.rows == nil || slices.Contains(o.rows, c.row)) && (o.sides == nil || slices.Contains(o.sides, c.side))
}

func (o *options) pendingRows(all results, side string) (rows []string) {
	for _, row := range allRows {
		if c := (cell{row, side}); o.selects(c) && all[c].Trials == nil {
			rows = append(rows, row)
		}
	}
	return rows
}

// measureSide continues after a row has failed, and returns the errors of all rows.
func (o *options) measureSide(ctx context.Context, c *cluster, side string, rows []string, all results) (failures error) {
	seconds := o.warmupSeconds
	if side != kafka {
		seconds = nativeWarmupSeconds
	}
	if err := o.warmUp(ctx, c, seconds); err != nil {
		return fmt.Errorf("warm up %s: %w", side, err)
	}
	for _, row := range rows {
		fmt.Println(side, row)
		trials, err := o.measureRow(ctx, c, row)
		if ctx.Err() != nil {
			return errors.Join(failures, context.Cause(ctx))
		}
		r := result{Origin: c.origin, Scale: o.scale, Trials: trials}
		if err != nil {
			fmt.Println("  failed:", err)
			r.Trials, r.Error = nil, err.Error()
			failures = errors.Join(failures, fmt.Errorf("%s on %s: %w", row, side, err))
		}
		all[cell{row, side}] = r
		if err := o.save(cell{row, side}, r); err != nil {
			return err
		}
	}
	return failures
}

func (o *options) resultFile(c cell) string { return filepath.Join(o.keep, c.row+"-"+c.side+".json") }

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
	for _, row := range allRows {
		for _, side := range allSides {
			c := cell{row, side}
			text, err := os.ReadFile(o.resultFile(c))
			var r result
			if err == nil {
				_, err = textfile.ParseJSON(text, &r, textfile.AnyField)
			}
			switch {
			case errors.Is(err, os.ErrNotExist):
			case o.selects(c) && slices.Contains(o.again, side):
				obsolete = append(obsolete, o.resultFile(c))
			case err != nil:
				return nil, fmt.Errorf("%s: %w", o.resultFile(c), err)
			case r.Scale != o.scale:
				return nil, fmt.Errorf("%s was measured at scale %g, not %g: keep the results in another directory", o.resultFile(c), r.Scale, o.scale)
			default:
				all[c] = r
			}
		}
	}
	for _, name := range obsolete {
		if err := os.Remove(name); err != nil {
			return nil, err
		}
	}
	return all, nil
}
