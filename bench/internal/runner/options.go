//go:build linux

package main

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"odradek/bench/internal/results"
)

const odradek, kafka, baseline, bare = results.Odradek, results.Kafka, results.Baseline, results.Bare

// unsupported is the default of a common variable that a suite rejects.
const unsupported = "-"

// commonDefaults has the variables of all suites. The package comment describes them.
var commonDefaults = map[string]string{
	"PROGRAM": "bin/odradek", "PEER": "compat/kafka", "BASELINE": "", "CLUSTERS": "", "PORT": "24600", "KEEP": "", "PUBLISH": "",
	"ROWS": "", "SIDES": "", "AGAIN": "", "ROUNDS": "3", "TRIES": "3", "SCALE": "1", "WARMUP": "30", "WARMUP_MAX": "300", "TIMEOUT": "1h",
}

// The kinds of variable. All others are positive integers, or lists of them if their default is a list.
var (
	textVariables     = strings.Fields("PROGRAM PEER BASELINE CLUSTERS KEEP PUBLISH ROWS SIDES AGAIN REF BROKERS ONLY")
	durationVariables = strings.Fields("TIMEOUT FOR")
	decimalVariables  = strings.Fields("SCALE WARMUP WARMUP_MAX GIB READ_GIB PRODUCE_GIB")
	// localPaths are left out of the command that a report states. BASELINE adds a side, so only its
	// value is left out.
	localPaths = strings.Fields("PROGRAM PEER KEEP PUBLISH")
	// selectors choose what is measured and where it is saved, but do not change a round's figures.
	selectors = strings.Fields("PROGRAM PEER BASELINE CLUSTERS PORT KEEP PUBLISH ROWS SIDES AGAIN ROUNDS TRIES TIMEOUT REF BROKERS ONLY RUNS")
)

// options are the variables of one invocation, and what follows from them.
type options struct {
	name    string
	suite   suite
	values  map[string]string
	given   map[string]bool
	numbers map[string][]float64 // durations are in seconds
	scale   float64
	rows    []row               // the selected rows, each with its selected sides
	remote  map[string][]string // the items of CLUSTERS, by side
	// resultsDir holds the results, and workDir the brokers' data. That is not in the temporary
	// directory, which may be in memory.
	resultsDir, workDir string
}

func parseOptions(name string, s suite, getenv func(string) string) (*options, error) {
	o := &options{name: name, suite: s, values: maps.Clone(commonDefaults), given: map[string]bool{}, numbers: map[string][]float64{}, remote: map[string][]string{}}
	maps.Copy(o.values, s.defaults)
	for variable, initial := range o.values {
		if text := strings.TrimSpace(getenv(variable)); text != "" {
			o.values[variable], o.given[variable] = text, true
		}
		if err := o.parseVariable(variable, initial); err != nil {
			return nil, fmt.Errorf("%s=%s: %w", variable, o.values[variable], err)
		}
	}
	for _, item := range o.words("CLUSTERS") {
		side, addresses, _ := strings.Cut(item, "=")
		o.remote[side] = strings.Split(addresses, ",")
		if !slices.ContainsFunc(o.remote[side], func(a string) bool { return a != "" && !isURL(a) }) {
			return nil, fmt.Errorf("CLUSTERS: %q must have the form SIDE=HOST:PORT,…", item)
		}
	}
	o.scale = cmp.Or(o.number("SCALE"), 1) / cmp.Or(o.number("SHRINK"), 1)
	o.resultsDir = cmp.Or(o.values["KEEP"], filepath.Join("bin", name+"-results"))
	o.workDir = filepath.Join(o.resultsDir, name+"-data")
	if o.name == "growth" && !slices.IsSorted(o.numbers["SIZES"]) {
		return nil, fmt.Errorf("SIZES must be in increasing order, got %s", o.values["SIZES"])
	}
	return o, o.selectRows()
}

func (o *options) parseVariable(variable, initial string) error {
	switch {
	case initial == unsupported && o.given[variable]:
		return fmt.Errorf("make %s does not support this variable", o.name)
	case initial == unsupported:
		delete(o.values, variable)
	case slices.Contains(textVariables, variable):
		return nil
	case len(o.words(variable)) > 1 && !strings.Contains(initial, " "):
		return errors.New("must be a single value")
	}
	for _, word := range o.words(variable) {
		n, err := strconv.ParseFloat(word, 64)
		kind, valid := "integer", err == nil && n == math.Trunc(n)
		if slices.Contains(decimalVariables, variable) {
			kind, valid = "number", err == nil
		} else if slices.Contains(durationVariables, variable) {
			d, err := time.ParseDuration(word)
			n, kind, valid = d.Seconds(), "duration, such as 10m", err == nil
		}
		if !valid || !(n > 0 || n == 0 && variable == "WARMUP") || math.IsInf(n, 0) {
			return fmt.Errorf("must be a positive %s", kind)
		}
		o.numbers[variable] = append(o.numbers[variable], n)
	}
	return nil
}

func (o *options) words(variable string) []string { return strings.Fields(o.values[variable]) }

// number returns the value of a variable, or 0 if it has none.
func (o *options) number(variable string) float64 { return cmp.Or(o.numbers[variable]...) }

func (o *options) duration(variable string) time.Duration { return seconds(o.number(variable)) }

func seconds(s float64) time.Duration { return time.Duration(s * float64(time.Second)) }

// scaled applies SCALE to a size.
func (o *options) scaled(size int) int { return max(int(math.Round(float64(size)*o.scale)), 1) }

// selectRows applies ROWS, SIDES and CLUSTERS. A name selects its row, or else the rows NAME-*.
func (o *options) selectRows() error {
	all := o.suite.rows(o)
	var rowNames, sideNames []string
	for i := range all {
		if all[i].sides == nil {
			all[i].sides = []string{odradek, kafka, baseline}
		}
		all[i].sides = slices.DeleteFunc(slices.Clone(all[i].sides), func(side string) bool {
			return side == baseline && o.values["BASELINE"] == "" && o.remote[baseline] == nil
		})
		rowNames, sideNames = append(rowNames, all[i].name), append(sideNames, all[i].sides...)
	}
	named := slices.AppendSeq(o.words("AGAIN"), maps.Keys(o.remote))
	if o.given["SIDES"] {
		named = append(named, o.words("SIDES")...)
	}
	if o.given["BASELINE"] {
		named = append(named, baseline)
	}
	for _, side := range named {
		if !slices.Contains(sideNames, side) && side != "none" {
			return fmt.Errorf("make %s has no side %q, only: %s", o.name, side, strings.Join(slices.Compact(slices.Sorted(slices.Values(sideNames))), " "))
		}
	}
	explicit := o.given["ROWS"] || o.given["ONLY"]
	for _, name := range strings.Fields(cmp.Or(o.values["ONLY"], o.values["ROWS"], strings.Join(rowNames, " "))) {
		matches := slices.DeleteFunc(slices.Clone(all), func(r row) bool {
			return r.name != name && (slices.Contains(rowNames, name) || !strings.HasPrefix(r.name, name+"-"))
		})
		if len(matches) == 0 && name != "none" {
			return fmt.Errorf("make %s has no row %q, only: %s", o.name, name, strings.Join(rowNames, " "))
		}
		for _, r := range matches {
			if o.scale != 1 {
				r.method = strings.TrimSpace(fmt.Sprintf("%s This was a trial with sizes, rates and durations multiplied by %.3g.", r.method, o.scale))
			}
			// With CLUSTERS, no local side runs: a ratio between different machines would mislead.
			r.sides = slices.DeleteFunc(r.sides, func(side string) bool {
				return o.values["SIDES"] != "" && !slices.Contains(o.words("SIDES"), side) || len(o.remote) > 0 && o.remote[side] == nil
			})
			switch {
			case len(o.remote) > 0 && !r.portable && explicit:
				return fmt.Errorf("the row %s needs its own processes, so it can't measure CLUSTERS", r.name)
			case len(o.remote) > 0 && !r.portable:
			case !slices.ContainsFunc(o.rows, func(selected row) bool { return selected.name == r.name }):
				o.rows = append(o.rows, r)
			}
		}
	}
	if len(o.remote) > 0 && len(o.rows) == 0 {
		return fmt.Errorf("no selected row of make %s can measure CLUSTERS", o.name)
	}
	return nil
}

// assignments returns some variables as they appear in a command.
func (o *options) assignments(include func(variable string) bool) (text string) {
	for _, variable := range slices.Sorted(maps.Keys(o.values)) {
		if value := o.values[variable]; value != "" && include(variable) {
			if variable == "BASELINE" {
				value = "PATH"
			} else if strings.Contains(value, " ") {
				value = strconv.Quote(value)
			}
			text += " " + variable + "=" + value
		}
	}
	return text
}
