package compare

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"odradek/bench"
	"odradek/broker/base/textfile"
)

// A Group holds the results of one benchmark for both sides of a comparison. Each round contributes
// either a full Result or a single number.
type Group struct {
	Name    string // such as "produce_1KB_rf1": the kind of row, then its parameters
	Sides   [2]string
	Results [2][]*bench.Result
	Figures [2]Sample // plain numbers in Unit, if there are no Results
	Unit    string
}

// Rows returns the group's comparison rows.
func (g Group) Rows() []Row {
	if g.Unit != "" {
		return []Row{{Name: g.Name, Unit: g.Unit, Ours: g.Figures[0], Peer: g.Figures[1]}}
	}
	kind, what, _ := strings.Cut(g.Name, "_")
	if kind == "java" { // keep the prefix, because other rows have the same parameters
		what = g.Name
	}
	rows, incomparable := Rows(what, g.Results[0], g.Results[1]), len(g.Differences()) > 0
	for i := range rows {
		rows[i].incomparable = incomparable
	}
	return rows
}

// limitSide is the name of the second side when it is the machine's baseline
// (bench.Workload.Limit).
const limitSide = "limit"

// ReadGroups reads the results in a directory, such as those of make bench-peer.
// NAME-SIDE-ROUND.json holds a result, and NAME-SIDE.UNIT holds numbers, one per line. Groups with
// results come first, in the order in which they were measured. Groups with plain numbers follow.
// It is an error if a group has data for only one side.
func ReadGroups(dir, first, second string) ([]Group, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	groups := map[string]*Group{}
	for _, entry := range entries {
		base, extension, _ := cutLast(entry.Name(), ".")
		if extension == "json" {
			base, _, _ = cutLast(base, "-")
		}
		name, side := sideOf(base, first, second)
		if name == "" {
			continue
		}
		g := groups[name]
		if g == nil {
			g = &Group{Name: name, Sides: [2]string{first, second}}
			groups[name] = g
		}
		if err := g.read(filepath.Join(dir, entry.Name()), extension, first, side); err != nil {
			return nil, err
		}
	}
	var all []Group
	for _, g := range groups {
		for i, side := range g.Sides {
			if len(g.Results[i]) == 0 && len(g.Figures[i]) == 0 {
				return nil, fmt.Errorf("%s: %s has no results of %s", dir, g.Name, side)
			}
		}
		all = append(all, *g)
	}
	slices.SortFunc(all, func(a, b Group) int {
		return cmp.Or(cmp.Compare(a.sortKey(), b.sortKey()), cmp.Compare(a.Name, b.Name))
	})
	return all, nil
}

func (g *Group) read(file, extension, first, side string) error {
	at := 1
	if side == first {
		at = 0
	} else {
		g.Sides[1] = side
	}
	if extension != "json" {
		figures, err := ReadFigures(file)
		g.Figures[at], g.Unit = figures, extension
		return err
	}
	result, err := ReadResult(file)
	g.Results[at] = append(g.Results[at], result)
	return err
}

// sideOf splits a file name of the form NAME-SIDE into the group name and the side. name is empty
// if the side is not first, second or limitSide.
func sideOf(base, first, second string) (name, side string) {
	for _, side := range []string{first, second, limitSide} {
		if name, ok := strings.CutSuffix(base, "-"+side); ok {
			return name, side
		}
	}
	return "", ""
}

func cutLast(s, separator string) (before, after string, ok bool) {
	i := strings.LastIndex(s, separator)
	if i < 0 {
		return s, "", false
	}
	return s[:i], s[i+len(separator):], true
}

// sortKey returns the group's start time in Unix seconds. Groups without results sort last.
func (g Group) sortKey() int64 {
	if len(g.Results[0]) == 0 {
		return 1 << 62
	}
	return g.Results[0][0].Began.Unix()
}

// ReadResult reads a file that `bench --json` wrote.
func ReadResult(file string) (*bench.Result, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	result := new(bench.Result)
	if _, err := textfile.ParseJSON(text, result, textfile.AnyField); err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	return result, nil
}

// ReadFigures reads a file with one number per line.
func ReadFigures(file string) (Sample, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	if text, err = textfile.Decode(text); err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	var figures Sample
	for i, line := range strings.Split(string(text), "\n") {
		if line = strings.TrimSpace(line); line == "" {
			continue
		}
		figure, err := strconv.ParseFloat(line, 64)
		if err != nil {
			return nil, fmt.Errorf("%s: line %d: %q is not a number", file, i+1, line)
		}
		figures = append(figures, figure)
	}
	return figures, nil
}
