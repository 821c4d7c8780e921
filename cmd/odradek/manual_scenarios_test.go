package main

import (
	"fmt"
	"strings"
	"testing"

	"odradek/chaos/scenarios"
)

// scenariosIntroduction is the text that precedes the list of scenarios.
const scenariosIntroduction = `# Scenarios

A scenario is a named fault plan. Some reproduce failures that published analyses found in other systems, and others are failures that every cluster encounters. A scenario's cluster, clients and faults are fixed. The seed decides the rest, such as which node leads. This page is generated from §chaos/scenarios§ by §make docs§.

| command | effect |
|---|---|
| §bin/odradek sim --scenario power-loss§ | simulate a scenario |
| §bin/odradek sim --scenario power-loss --seeds 1..50§ | the same with fifty seeds |
| §bin/odradek sim --scenario power-loss --report /tmp/power-loss.html§ | with an HTML report that shows nodes, leaders, faults and clients over time |
| §bin/odradek chaos --scenario crash-all§ | on real processes, if they support the scenario's faults |

Every scenario should end with §verdict=pass§. That means that the usual [checks](development.md#what-is-checked) have passed, and that the cluster behaved as the scenario's section below expects. §sim/scenarios_test.go§ runs all scenarios. To change a scenario, write its plan to a file with §--write-plan§, and run that with §--plan§.

`

func scenariosPage() string {
	var page, sections strings.Builder
	page.WriteString(strings.ReplaceAll(scenariosIntroduction, "§", "`"))
	page.WriteString("| scenario | summary | real processes |\n|---|---|---|\n")
	for _, s := range scenarios.All {
		processes := ""
		if s.Processes {
			processes = "yes"
		}
		fmt.Fprintf(&page, "| [%s](#%s) | %s | %s |\n", s.Name, s.Name, s.Title, processes)
		fmt.Fprintf(&sections, "\n## %s\n%s\n\nExpected: %s\n\nSource: [%s](%s). %s\n", s.Name, s.Happens, s.Expected, s.Source.Title, s.Source.URL, s.Source.Says)
	}
	return page.String() + sections.String()
}

func TestScenarioFlags(t *testing.T) {
	if r := mustRun(t, "", "sim", "--list-scenarios"); !strings.Contains(r.stdout, "power-loss") {
		t.Errorf("got %+v, want %q", r, "power-loss")
	}
	for _, c := range []struct{ command, name, want string }{
		{"sim", "nonsense", "power-loss"}, {"chaos", "nonsense", "power-loss"}, {"chaos", "power-loss", "do not support the faults power-loss"},
	} {
		if r := odradek(t, "", c.command, "--scenario", c.name); r.code != 2 || !strings.Contains(r.stderr, c.want) {
			t.Errorf("odradek %s --scenario %s: got %+v, want exit code 2 and %q", c.command, c.name, r, c.want)
		}
	}
}
