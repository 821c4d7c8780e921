package main

import (
	"strings"
	"testing"
)

func TestSpellingsAreEquivalent(t *testing.T) {
	t.Parallel()
	s := newSite(t, superUser)
	s.write("schema", moneySchema)
	s.expect("topic create list -p 2 -r 1 retention.ms=12345678", 0, "Created topic list")
	s.expect("group reset g -t list --to-earliest --yes", 0, "!nothing was changed")
	s.expect("schema create money --file @schema", 0, "")
	for kafka, others := range map[string][]string{
		"topic --list":                       {"topic list", "topics ls", "list topics", "-b " + s.cluster.Bootstrap()[0] + " topics list"},
		"topic --describe --topic list":      {"topic describe list", "get topic list", "topic describe -t list"},
		"group --describe --group g --state": {"group describe g --state", "consumer-groups show --state g"},
		"group --list --type classic":        {"group list --type classic"},
		"config --describe --topic list":     {"config get topic list"},
		"offsets --topic list":               {"offsets list -t list", "topic offsets l.*"},
		"consume --topic list --until end":   {"topic consume list --until end"},
		"dead-letters --topic list":          {"dead-letters resend list --dry-run", "dlq list list"},
		"schema list":                        {"schema --list", "schemas ls"},
		"schema get --subject money":         {"schema describe money", "schema --get money"},
	} {
		want := s.expect(kafka, 0, "")
		for _, line := range others {
			if got := s.expect(line, 0, ""); got != want {
				t.Errorf("%s printed %q, want %q as from %s", line, got, want, kafka)
			}
		}
	}
	for line, want := range map[string]string{
		"topic destroy list":                                           "verbs alter, create, delete",
		"cluster destroy":                                              "verbs balance,",
		"topic delete list other":                                      "takes one topic",
		"topic delete other -t list":                                   "unexpected argument",
		"topic delete --create -t x":                                   "none of the others",
		"dead-letters resend list --dry-run --yes":                     "none of the others",
		"user add ann --add-config SCRAM-SHA-256=[password=a hunter2]": "!hunter2",
	} {
		s.expect(line, 2, want)
	}
	if got, want := execute(t, "", "version"), execute(t, "", "--version"); got != want {
		t.Errorf("version gives %+v, want %+v", got, want)
	}
}

func TestHelpGroupsEveryCommandByTask(t *testing.T) {
	_, tasks, _ := strings.Cut(execute(t, "", "--help").stdout, "Commands by task:")
	tasks, _, listed := strings.Cut(tasks, "\nAvailable Commands:\n")
	if !listed {
		t.Error("the help lacks the section Available Commands")
	}
	for _, c := range root().Commands() {
		if c.IsAvailableCommand() && !strings.Contains(tasks, " "+c.Name()+",") && !strings.Contains(tasks, " "+c.Name()+"\n") {
			t.Errorf("%s needs a task in internal/cli/tasks.go", c.CommandPath())
		}
	}
}
