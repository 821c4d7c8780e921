package incidents

import (
	"errors"
	"os"
	"strings"
	"testing"

	"odradek/broker/base/testutil"
	"odradek/chaos"
	"odradek/chaos/apps/aim"
	"odradek/chaos/apps/external"
	"odradek/chaos/apps/traffic"
	"odradek/chaos/result"
	"odradek/linearizability/verdict"
)

func shop() (chaos.App, []external.Callee) {
	app := chaos.App{Inputs: []chaos.Input{chaos.DefaultInput("orders")}, Services: []chaos.Service{
		{Name: "shop", Instances: 2, Unmodified: true, Args: []string{"http://stock:8080"}}, {Name: "stock", Instances: 1, Unmodified: true, Args: []string{"shop"}},
	}}
	app.AddImpliedTopics()
	return app, external.Config{}.Callees(&app, func(string) []string { return nil })
}

func TestEveryIncidentIsValidAndDocumented(t *testing.T) {
	manual, err := os.ReadFile("../../docs/services.md")
	testutil.Must(t, err)
	app, callees := shop()
	if len(callees) != 1 || callees[0].Name != "stock" {
		t.Fatalf("got the callees %v, want stock", callees)
	}
	for _, in := range All {
		plan, err := in.Plan(1, app, callees, Settings{Poison: &chaos.InputRecord{}, PoisonTopic: "orders", Duplicates: []string{"orders"}})
		if err = errors.Join(err, plan.Validate()); err != nil || plan.ExcusesPipelines() {
			t.Errorf("%s: got the error %v, want a valid plan that excuses no loss", in.Name, err)
		}
		_, err = in.Plan(1, chaos.App{Instances: 1, Unmodified: true}, nil, Settings{})
		if errors.Is(err, ErrNotApplicable) != (in.needs != 0) {
			t.Errorf("%s: got the error %v for a service without inputs and dependencies", in.Name, err)
		}
		if !strings.Contains(string(manual), "| `"+in.Name+"` |") {
			t.Errorf("docs/services.md has no row for %s", in.Name)
		}
	}
}

func TestFlakyDependencyDisturbsEachCallingService(t *testing.T) {
	app, _ := shop()
	app.Peers = []string{"db"}
	flaky, err := Find("dependency-flaky")
	testutil.Must(t, err)
	for seed := range uint64(20) {
		plan, err := flaky.Plan(seed, app, []external.Callee{{Name: "db", Callers: []string{"shop-1", "shop-2", "stock-1"}}}, Settings{})
		testutil.Must(t, errors.Join(err, plan.Validate()))
		faults := map[string]int{}
		for _, f := range plan.App.NetworkFaults {
			service, _, _ := strings.Cut(f.Instance, "-")
			faults[service]++
		}
		if faults["shop"] == 0 || faults["stock"] == 0 {
			t.Errorf("seed %d: got the faults %v, want some for each service", seed, faults)
		}
	}
}

func TestEverySeedGetsAnIncident(t *testing.T) {
	for seed := range uint64(len(inSeeds)) {
		app, callees := shop()
		plan := chaos.WithAppOf(chaos.DrawForApp(seed, chaos.RunDefault), app)
		aim.AddFaults(&plan, false)
		want := len(plan.App.AimedFaults) + 1
		AddToSeed(&plan, callees)
		if err := plan.Validate(); err != nil || len(plan.App.AimedFaults) != want {
			t.Errorf("seed %d: got the error %v and %d aimed faults, want %d", seed, err, len(plan.App.AimedFaults), want)
		}
	}
}

func TestOnlyAnIncidentThatOccurredIsSurvived(t *testing.T) {
	absent, missed := traffic.Skip{Inapplicable: true}, traffic.Skip{}
	for _, c := range []struct {
		hits    int
		skips   []traffic.Skip
		want    Status
		overall verdict.Verdict
	}{
		{1, nil, Survived, verdict.Pass},
		{1, []traffic.Skip{absent}, Survived, verdict.Pass},
		{1, []traffic.Skip{missed}, NotReached, verdict.Unknown},
		{0, nil, NotReached, verdict.Unknown},
		{0, []traffic.Skip{absent, missed}, NotReached, verdict.Unknown},
		{0, []traffic.Skip{absent}, NotApplicable, verdict.Unknown},
	} {
		r := &result.Result{
			Plan: chaos.Plan{App: &chaos.App{Incident: &chaos.Incident{}}}, App: &result.AppActivity{Hits: c.hits},
			Traffic: &traffic.Log{Skips: c.skips, Faults: make([]traffic.Fault, c.hits)},
		}
		r.RequireHits()
		r.Verdict = r.Report.Verdict()
		if o := All[0].Judge(r, nil, Settings{}); o.Status != c.want || (Checklist{o}).Verdict() != c.overall {
			t.Errorf("%d hits and the skips %v: got %q, want %s and %s", c.hits, c.skips, Checklist{o}.Line(), c.want, c.overall)
		}
	}
}

func TestAcceptanceExcludesAFailureWithoutAFault(t *testing.T) {
	for want, faults := range map[Status][]traffic.Fault{Failed: nil, Accepted: {{}}} {
		r := &result.Result{Verdict: verdict.Fail, Traffic: &traffic.Log{Faults: faults}}
		r.Plan.App = &chaos.App{}
		if o := (Incident{Name: "i"}).Judge(r, nil, Settings{Accept: map[string]string{"i": "known"}}); o.Status != want {
			t.Errorf("with %d faults, the incident is %s, want %s", len(faults), o.Status, want)
		}
	}
}
