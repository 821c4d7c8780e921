package chaos

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"odradek/broker/config"
)

// A short campaign has extreme settings of both types, and a long one varies keys of all scopes.
// The brokers accept them all.
func TestFirstSeedsHaveExtremeSettings(t *testing.T) {
	t.Parallel()
	varied, misconfigured, owners := 0, 0, map[string]bool{}
	for seed := uint64(1); seed <= 120; seed++ {
		p := Draw(seed)
		layers, err := loadBroker(p.Cluster.Config)
		if err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		for _, topic := range p.Cluster.Topics {
			if err := checkSettings(layers, config.ScopeTopic, topic.Config); err != nil {
				t.Errorf("seed %d: topic %s: %v", seed, topic.Name, err)
			}
		}
		for name, settings := range p.Cluster.GroupConfig {
			if err := checkSettings(layers, config.ScopeGroup, settings); err != nil {
				t.Errorf("seed %d: group %s: %v", seed, name, err)
			}
		}
		for _, f := range p.Schedule {
			if f.Kind != Misconfigure {
				continue
			}
			settings := p.Cluster.SettingsOf(1)
			maps.Copy(settings, f.Params.BrokerSettings())
			if _, err := loadBroker(settings); err != nil {
				t.Errorf("seed %d: %s: %v", seed, f, err)
			}
		}
		for _, line := range p.DescribeExtremes() {
			owners[strings.Fields(line)[0]] = true
		}
		if seed <= MixSeeds && len(p.Extremes) >= extremesMin {
			varied++
		}
		if seed <= MixSeeds && p.Schedule.has(Misconfigure) {
			misconfigured++
		}
	}
	if varied < 60 || misconfigured < 8 || len(owners) != 3 {
		t.Errorf("of 100 seeds, %d have extremes and %d misconfigure nodes, and the owners are %v; want at least 60 and 8, and 3 types of owner", varied, misconfigured, owners)
	}
	if p := Draw(1); p.setsTimeouts() || len(p.Extremes) > 0 || !p.Activity.Has(ActJoin) || !p.Activity.Has(ActTransact) {
		t.Error("seed 1, which the README shows, lacks the default settings, groups or transactions")
	}
}

func TestWithoutExtremeRestoresPreviousValues(t *testing.T) {
	p := basePlan()
	p.Cluster.Config = map[string]string{"replica.lag.time.max.ms": "4000"}
	before := p.clone()
	p.addExtreme(Extreme{}, configKey{Scope: brokerScope, Name: "replica.lag.time.max.ms"}, "100")
	p.addExtreme(Extreme{Topic: "t0"}, configKey{Scope: topicScope, Name: "flush.ms"}, "0")
	p.addExtreme(Extreme{Group: "g0"}, configKey{Scope: groupScope, Name: "share.delivery.count.limit"}, "7")
	want := []string{
		"brokers: replica.fetch.wait.max.ms=100, replica.lag.time.max.ms=100", "topic t0: flush.ms=0", "group g0: share.delivery.count.limit=7",
	}
	restored := p
	for range p.Extremes {
		restored = restored.WithoutExtreme(0)
	}
	if got := p.DescribeExtremes(); !slices.Equal(got, want) {
		t.Errorf("got the extremes %q, want %q", got, want)
	}
	if text(t, restored) != text(t, before) {
		t.Errorf("without its extremes, the plan is\n%s\nwant\n%s", text(t, restored), text(t, before))
	}
}

func TestShortProducerExpirationAllowsDuplicates(t *testing.T) {
	step := Fault{At: seconds(6), For: seconds(1), Kind: ClockStep, Target: Node(1), Params: Params{Step: seconds(3600)}}
	for _, c := range []struct {
		ms       string
		schedule Schedule
		want     bool
	}{{"", nil, false}, {"1000", nil, true}, {"600000", nil, false}, {"600000", Schedule{step}, true}} {
		p := basePlan()
		p.Cluster.Config, p.Schedule = map[string]string{"producer.id.expiration.ms": c.ms}, c.schedule
		if got := p.Promises().MayDuplicate; got != c.want {
			t.Errorf("with an expiration of %q ms and the faults %v, MayDuplicate is %v, want %v", c.ms, c.schedule, got, c.want)
		}
	}
}

func TestMisconfigureRejectsMalformedSettings(t *testing.T) {
	for settings, valid := range map[string]bool{"a=1 b=2;c=x,y": true, "": false, " ": false, "a": false, "a=1 =2": false} {
		p := basePlan()
		p.Schedule = Schedule{{At: seconds(6), For: seconds(1), Kind: Misconfigure, Target: Everyone, Params: Params{Settings: settings}}}
		if err := p.Validate(); (err == nil) != valid {
			t.Errorf("settings %q: got error %v, want valid=%v", settings, err, valid)
		}
	}
}
