package simulator

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"odradek/chaos"
	"odradek/chaos/proc"
	"odradek/chaos/scenarios"
	"odradek/cmd/internal/cli/cmdutil"
)

// scenarioFlag adds --scenario, which names a plan.
func scenarioFlag(flags *pflag.FlagSet, name *string) {
	flags.StringVar(name, "scenario", "", "run the named plan, such as power-loss, instead of generating one; the seed decides only what the plan leaves open")
}

// listScenarios prints a line for each scenario, or a JSON array.
func listScenarios(out io.Writer, format cmdutil.Format) error {
	if format == "json" {
		var rows []map[string]string
		for _, s := range scenarios.All {
			rows = append(rows, map[string]string{"name": s.Name, "title": s.Title})
		}
		return json.NewEncoder(out).Encode(rows)
	}
	for _, s := range scenarios.All {
		fmt.Fprintf(out, "%-18s %s\n", s.Name, s.Title)
	}
	return nil
}

// checkPlayable rejects a plan with parts or faults that real processes do not support.
func checkPlayable(plan chaos.Plan, onHosts bool) error {
	if err := proc.Offer(false).Check(plan); err != nil {
		return err
	}
	can := proc.Kinds(onHosts)
	var missing []string
	for _, f := range plan.Schedule {
		if kind := string(f.Kind); !slices.Contains(can, f.Kind) && !slices.Contains(missing, kind) {
			missing = append(missing, kind)
		}
	}
	if missing == nil {
		return nil
	}
	return errors.New("real processes do not support the faults " + strings.Join(missing, ", ") + ": simulate the scenario with odradek sim")
}
