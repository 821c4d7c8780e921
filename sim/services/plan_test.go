package services

import (
	"bytes"
	"errors"
	"io"
	"reflect"
	"slices"
	"strings"
	"testing"

	"odradek/broker/base/testutil"
	"odradek/chaos"
)

func TestOverridesApplyToEveryServiceAndSurviveAReplay(t *testing.T) {
	file, err := readFiles(example, exampleRecords)
	testutil.Must(t, err)
	overrides := Overrides{
		Args: []string{"-v"}, Env: map[string]string{"FIXED": "1"},
		Topics: []chaos.AppTopic{{Name: "audit", Partitions: 1}}, Inputs: []chaos.Input{chaos.DefaultInput("orders"), chaos.DefaultInput("new")},
	}
	plan, err := file.Plan(chaos.DrawUnfocused(3, chaos.RunDefault), overrides)
	testutil.Must(t, err)
	app := plan.App
	if billing, ledger := app.Services[0], app.Services[1]; !slices.Equal(billing.Args, []string{"-fixed", "1.10", "-v"}) ||
		!slices.Equal(ledger.Args, []string{"-v"}) || billing.Env["FIXED"] != "1" || ledger.Env["FIXED"] != "1" || ledger.Env["MODE"] == "" {
		t.Errorf("got the services %+v, want each with its own settings and the overrides", app.Services)
	}
	if len(app.Topics) != 5 || app.Topics[1].Partitions != 1 || len(app.Inputs) != 4 || app.Inputs[0].Key != "key-{n}" {
		t.Errorf("got the topics %+v and inputs %+v, want audit and the input of orders replaced, and new added", app.Topics, app.Inputs)
	}
	if _, changed := file.App.Services[0].Env["FIXED"]; changed {
		t.Error("Plan changed the file, which the seeds of a campaign share")
	}

	var text bytes.Buffer
	testutil.Must(t, chaos.WritePlan(&text, plan))
	saved, err := chaos.ReadPlan(&text)
	testutil.Must(t, err)
	for _, o := range []Overrides{{}, overrides} {
		if replay, err := file.Plan(saved, o); err != nil || !reflect.DeepEqual(replay.App, app) {
			t.Errorf("with %+v: got %+v and the error %v, want the saved %+v", o, replay.App, err, app)
		}
	}
	if _, err := ForPackage(".", 1).Plan(saved, Overrides{}); err == nil || !strings.Contains(err.Error(), "service billing") {
		t.Errorf("got the error %v, want one about the missing program of billing", err)
	}
}

func TestSimulationRejectsACommandBeforeItBuildsAnything(t *testing.T) {
	file, err := readFiles(example, exampleRecords)
	testutil.Must(t, err)
	if _, err := file.Load(t.Context(), io.Discard); !errors.Is(err, errCommand) || !strings.HasPrefix(err.Error(), "deploy/services.yaml:10: service ledger: ") {
		t.Errorf("got the error %v, want the hint at odradek chaos for line 10", err)
	}
}
