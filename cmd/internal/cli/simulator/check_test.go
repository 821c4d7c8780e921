package simulator

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"odradek/cmd/internal/cli/clitest"
	"odradek/cmd/internal/cli/cmdutil"
)

// One acknowledged record, and a reader that sees it or sees nothing.
const (
	historyHead = `{"odradek_history":1,"run":"test","promises":{}}
{"t":1,"process":"p","type":"invoke","op":"send","id":1,"topic":"t","partition":0,"value":"a","acks":-1,"idempotent":true}
{"t":2,"process":"p","type":"ok","op":"send","id":1,"partition":0,"offset":0}
{"t":3,"process":"f","type":"invoke","op":"assign","id":1,"positions":[{"topic":"t","partition":0,"offset":0}],"final":true}
{"t":4,"process":"f","type":"ok","op":"assign","id":1}
{"t":5,"process":"f","type":"invoke","op":"offsets","id":2,"topic":"t","partition":0}
`
	historySeen = `{"t":6,"process":"f","type":"ok","op":"offsets","id":2,"start":0,"end":1}
{"t":7,"process":"f","type":"invoke","op":"poll","id":3}
{"t":8,"process":"f","type":"ok","op":"poll","id":3,"records":[{"topic":"t","partition":0,"offset":0,"values":["a"]}]}
`
	historyLost = `{"t":6,"process":"f","type":"ok","op":"offsets","id":2,"start":0,"end":0}
`
)

func TestCheckExitCodeReflectsVerdict(t *testing.T) {
	for name, c := range map[string]struct {
		history string
		code    int
		last    string
	}{
		"pass": {historyHead + historySeen, 0, "verdict=pass operations=4 violations=0"},
		"fail": {historyHead + historyLost, 1, "verdict=fail operations=3 violations=1"},
	} {
		t.Run(name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "history")
			if err := os.WriteFile(path, []byte(c.history), 0o644); err != nil {
				t.Fatal(err)
			}
			stdout, code := runCheck(t, path)
			if code != c.code || !strings.HasSuffix("\n"+stdout, "\n"+c.last+"\n") {
				t.Errorf("got exit code %d and output %q, want %d and the last line %q", code, stdout, c.code, c.last)
			}
			if c.code == 1 && !strings.Contains(stdout, `"a" of p was acknowledged at offset 0`) {
				t.Errorf("it does not say what is wrong: %q", stdout)
			}
		})
	}
}

// Two consumers see different logs, which is not linearizable.
const twoLogs = `{"odradek_history":1,"run":"test","promises":{}}
{"t":1,"process":"p","type":"invoke","op":"send","id":1,"topic":"t","partition":0,"value":"a","acks":-1,"idempotent":true}
{"t":2,"process":"p","type":"invoke","op":"send","id":2,"topic":"t","partition":0,"value":"b","acks":-1,"idempotent":true}
{"t":3,"process":"c","type":"invoke","op":"assign","id":1,"positions":[{"topic":"t","partition":0,"offset":0}]}
{"t":4,"process":"c","type":"ok","op":"assign","id":1}
{"t":5,"process":"c","type":"invoke","op":"poll","id":2}
{"t":6,"process":"c","type":"ok","op":"poll","id":2,"records":[{"topic":"t","partition":0,"offset":0,"values":["a"]}]}
{"t":7,"process":"d","type":"invoke","op":"assign","id":1,"positions":[{"topic":"t","partition":0,"offset":0}]}
{"t":8,"process":"d","type":"ok","op":"assign","id":1}
{"t":9,"process":"d","type":"invoke","op":"poll","id":2}
{"t":10,"process":"d","type":"ok","op":"poll","id":2,"records":[{"topic":"t","partition":0,"offset":0,"values":["b"]}]}
`

func TestCheckWritesPorcupinesPage(t *testing.T) {
	for name, c := range map[string]struct {
		history string
		code    int
		page    bool
	}{
		"no order":          {twoLogs, 1, true},
		"all have an order": {historyHead + historySeen, 0, false},
	} {
		t.Run(name, func(t *testing.T) {
			path, page := filepath.Join(t.TempDir(), "history"), filepath.Join(t.TempDir(), "page.html")
			if err := os.WriteFile(path, []byte(c.history), 0o644); err != nil {
				t.Fatal(err)
			}
			stdout, code := runCheck(t, "--porcupine", page, path)
			if code != c.code {
				t.Errorf("got exit code %d, want %d; output: %q", code, c.code, stdout)
			}
			if _, err := os.Stat(page); (err == nil) != c.page {
				t.Errorf("got stat error %v for the page, want a page: %t; output: %q", err, c.page, stdout)
			}
		})
	}
}

func TestHistoryFileInAnyEncoding(t *testing.T) {
	clitest.CheckEncodings(t, historyHead+historySeen, readHistory)
}

// runCheck runs `odradek check`, which must reach a verdict.
func runCheck(t *testing.T, arguments ...string) (stdout string, code int) {
	t.Helper()
	var out strings.Builder
	command := checkCommand()
	command.SilenceUsage, command.SilenceErrors = true, true
	command.SetOut(&out)
	command.SetArgs(arguments)
	var exit cmdutil.ExitError
	if err := command.Execute(); err != nil && !errors.As(err, &exit) {
		t.Fatal(err)
	}
	return out.String(), exit.Code
}
