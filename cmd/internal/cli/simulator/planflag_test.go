package simulator

import (
	"bytes"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"odradek/broker/base/testutil"
	"odradek/chaos"
	"odradek/chaos/result"
	"odradek/linearizability/verdict"
	"odradek/reports"
	"odradek/sim/services"
)

func planOfFile(name string) (chaos.Plan, error) {
	o := simOptions{planFile: name}
	if err := o.read(&pflag.FlagSet{}); err != nil {
		return chaos.Plan{}, err
	}
	return o.plan()
}

func TestCampaignRunsAPlanFileWithEachSeed(t *testing.T) {
	want, name := savePlan(t, &simOptions{seed: 2, length: chaos.RunDefault})
	o, flags := simOptions{planFile: name}, &pflag.FlagSet{}
	flags.String("seeds", "", "")
	testutil.Must(t, flags.Set("seeds", "7..8"))
	testutil.Must(t, o.read(flags))
	testutil.Must(t, os.Remove(name)) // like a pipe, it can be read only once
	for _, seed := range []uint64{7, 8} {
		if got := o.newCampaign(7, 8, nil).Draw(seed, chaos.RunDefault); got.Seed != seed || !reflect.DeepEqual(got.Schedule, want.Schedule) {
			t.Errorf("got the seed %d and the faults %v, want %d and %v", got.Seed, got.Schedule, seed, want.Schedule)
		}
	}
}

func TestReportReplaysItsPlanWithoutTheSecretsOfTheServicesFile(t *testing.T) {
	file := services.ForPackage(".", 1)
	file.App.Env = map[string]string{"TOKEN": "hunter2", "FIXED": "0"}
	o := simOptions{seed: 1<<63 + 1, length: chaos.RunDefault, app: appOptions{source: ".", file: file}}
	o.app.spec.Env = map[string]string{"FIXED": "</script>"}
	want, err := o.plan()
	testutil.Must(t, err)
	var page bytes.Buffer
	testutil.Must(t, o.app.writeWithPlan(&page, reports.Run{}, want, "the command"))
	if strings.Contains(page.String(), "hunter2") {
		t.Error("the page contains an environment variable of the services file")
	}

	replay := simOptions{planFile: filepath.Join(t.TempDir(), "run.html"), app: appOptions{source: ".", file: file}}
	testutil.Must(t, os.WriteFile(replay.planFile, page.Bytes(), 0o644))
	testutil.Must(t, replay.read(&pflag.FlagSet{}))
	got, err := replay.plan()
	testutil.Must(t, err)
	var gotText, wantText strings.Builder
	testutil.Must(t, chaos.WritePlan(&gotText, got))
	testutil.Must(t, chaos.WritePlan(&wantText, want))
	if gotText.String() != wantText.String() || got.App.Env["TOKEN"] != "hunter2" {
		t.Errorf("got the plan\n%s\nwant\n%s", &gotText, &wantText)
	}

	testutil.Must(t, os.WriteFile(replay.planFile, page.Bytes()[:page.Len()/4], 0o644))
	if _, err := planOfFile(replay.planFile); err == nil || !strings.Contains(err.Error(), "run.html: the page contains no plan") {
		t.Errorf("got the error %v for a truncated page, want one that names the file and the missing plan", err)
	}
}

func TestCampaignOfAPlanFileNamesTheSeedsThatLoseRecords(t *testing.T) {
	var out strings.Builder
	o := simOptions{planFile: "incident.json"}
	for seed := range 2 {
		o.printSimulation(&out, uint64(seed), &result.Result{Verdict: verdict.Pass, Report: verdict.Report{Lost: make([]verdict.LostRecord, 40*seed)}}, nil)
	}
	if want := "seed=1 verdict=pass lost=40\n"; out.String() != want {
		t.Errorf("got %q, want %q", &out, want)
	}
}
