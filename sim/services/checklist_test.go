package services

import (
	"strings"
	"testing"
	"time"

	"odradek/broker/base/testutil"
)

const checklistExample = `checklist:
  deadline: 90s
  poison: {topic: orders, value: !!binary /w==}
  duplicates: [orders]
`

func TestDeclaredIncidentsChangeOnlyTheirOwnInputs(t *testing.T) {
	file, err := readFiles(example+checklistExample, exampleRecords)
	testutil.Must(t, err)
	for name, want := range map[string]int{"poison-record": 201, "duplicate-input": 400, "long-pause": 200} {
		plan, err := file.IncidentPlan(name, 1, Overrides{})
		testutil.Must(t, err)
		if got, deadline := plan.App.Inputs[0].Len(), plan.App.Incident.Deadline.D(); got != want || deadline != 90*time.Second {
			t.Errorf("%s: got %d inputs and the deadline %v, want %d and 90s", name, got, deadline, want)
		}
	}
}

func TestChecklistMistakesAreRejected(t *testing.T) {
	for text, want := range map[string]string{
		"deadline: 60":                                   "such as 90s",
		"deadline: 5s":                                   "between 30s and 1h",
		"skip: {long-paws: x}":                           "must be one of",
		"accept: {long-pause: }":                         "needs a reason",
		"accept: {poison-record: x}":                     "does not declare it",
		"skip: {long-pause: x}, accept: {long-pause: y}": "both skipped and accepted",
		"poison: {value: x}":                             "a topic that has inputs",
		"poison: {topic: in}":                            "needs a value",
		"poison: {topic: in, value: !!binary '?'}":       "binary value",
		"poison: {topic: in, key: key-2, value: v}":      "from record 2",
		"duplicates: [out]":                              "a topic that has inputs",
		"duplicates: [in]":                               "exactly-once",
	} {
		_, err := readFiles("services: {a: {package: .}}\ninputs: [{topic: in, value: v}]\nchecklist: {"+text+"}", "")
		if err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), "services.yaml:3") {
			t.Errorf("%s: got the error %v, want %q at line 3", text, err, want)
		}
	}
}
