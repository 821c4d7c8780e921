package supervision

import (
	"strings"
	"testing"
)

func outputOf(text string) (o Output) {
	for line := range strings.SplitSeq(text, "\n") {
		o.Add(line)
	}
	return o
}

func TestOnlyCrashesAndLateCrashLoopsFail(t *testing.T) {
	s := Supervisor{Name: "app-1"}
	late := Exit{Code: 1, Healed: true}
	for i, c := range []struct {
		exit   Exit
		output string
		want   Action
	}{
		{Exit{}, "", Finish},
		{Exit{Code: 1}, "", Restart},
		{Exit{Code: 2}, "usage", Restart},
		{Exit{Code: 1, Requested: true, Healed: true}, "", None},
		{Exit{Code: 2, Requested: true}, "panic: closed channel", Fail},
		{Exit{Crashed: true}, "", Fail},
		{late, "", Restart},
		{late, "", Restart},
		{late, "", Fail},
	} {
		if got, text := s.Decide(c.exit, outputOf(c.output)); got != c.want {
			t.Errorf("exit %d: got action %d (%s), want %d", i, got, text, c.want)
		}
	}
	s = Supervisor{Strict: true}
	if got, _ := s.Decide(Exit{Code: 1}, Output{}); got != Fail {
		t.Errorf("got action %d for an error of a strict program, want Fail", got)
	}
}

func TestOutputExplainsAnExit(t *testing.T) {
	for output, want := range map[string]string{
		"start\nException: a\n\tat inner\n\tat outer":     "start|Exception: a|\tat inner",
		"start\npanic: b\n\n" + strings.Repeat("x\n", 10): "panic: b|x|x|x|x|x|x|x|x|x",
		"first\n" + strings.Repeat("x\n", 10):             "x|x|x|x|x|x|x|x|x|x",
	} {
		if got := strings.Join(outputOf(output).Lines, "|"); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestProgramMayGiveUpInAnyWayButACrash(t *testing.T) {
	var output Output
	output.Add("panic: the database is down")
	for exit, want := range map[Exit]Action{{Provoked: true}: Restart, {Provoked: true, Code: panicCode}: Restart, {Provoked: true, Crashed: true}: Fail} {
		if got, _ := new(Supervisor).Decide(exit, output); got != want {
			t.Errorf("%+v: got the action %d, want %d", exit, got, want)
		}
	}
}

func TestAlwaysRestartsACleanExit(t *testing.T) {
	s := Supervisor{Always: true}
	for range 5 {
		if got, text := s.Decide(Exit{Healed: true}, Output{}); got != Restart {
			t.Fatalf("got action %d (%s), want Restart", got, text)
		}
	}
	if got, _ := s.Decide(Exit{Requested: true}, Output{}); got != None {
		t.Errorf("got action %d for a requested exit, want None", got)
	}
}

func TestLastErrorSkipsLaterLines(t *testing.T) {
	for output, want := range map[string]string{
		"error: a\nSQLException: b\n\tat Pool.fail\nbye": "SQLException: b",
		"done": "",
	} {
		if got := outputOf(output).LastError(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
