package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/cmd/internal/cli/cmdutil"
	"odradek/internal/admin/groups"
)

// lagMeasures maps each value of --sort to the lag by which it sorts groups and partitions.
var lagMeasures = map[string]func([]groups.Row) int64{"lag": groups.TotalLag, "time-lag": groups.TimeLag}

// sortByLag sorts items as --sort selects, the largest lag first. rows returns an item's partitions.
func sortByLag[T any](items []T, sort string, rows func(T) []groups.Row) {
	if measure := lagMeasures[sort]; measure != nil {
		slices.SortStableFunc(items, func(a, b T) int { return cmp.Compare(measure(rows(b)), measure(rows(a))) })
	}
}

// timeLagText formats a lag in milliseconds. It is empty if the lag is unknown.
func timeLagText(ms int64) string {
	if ms < 0 {
		return ""
	}
	return (time.Duration(ms) * time.Millisecond).Round(time.Second).String()
}

// listedLag is a group in the output of --list with --sort. Unknown numbers are -1.
type listedLag struct {
	groups.Listed
	Lag, LagMs int64
}

// showLags lists groups with their lag. A group that can't be queried does not hide the others.
func (o groupOptions) showLags(ctx context.Context, client *kgo.Client, out io.Writer, listed []groups.Listed) error {
	progress, err := groups.ProgressOfAll(ctx, client, listed)
	if progress == nil {
		return err
	}
	sortByLag(listed, o.sort, func(g groups.Listed) []groups.Row { return progress[g.Group] })
	lags := make([]listedLag, len(listed))
	for i, g := range listed {
		lags[i] = listedLag{g, -1, -1}
		if rows, known := progress[g.Group]; known {
			lags[i] = listedLag{g, groups.TotalLag(rows), groups.TimeLag(rows)}
		}
	}
	if o.output == "json" {
		return errors.Join(json.NewEncoder(out).Encode(lags), err)
	}
	table := cmdutil.NewTable(out, "GROUP", "TYPE", "STATE", "LAG", "TIME-LAG")
	for _, g := range lags {
		table.Row(g.Group, g.Type, g.State, g.Lag, timeLagText(g.LagMs))
	}
	return errors.Join(table.Flush(), err)
}
