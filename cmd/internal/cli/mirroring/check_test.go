package mirroring

import (
	"encoding/json"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"odradek/broker/base/testutil"
	"odradek/broker/brokertest"
	"odradek/cmd/internal/cli/clitest"
	"odradek/cmd/internal/cli/cmdutil"
	"odradek/internal/admin/preflight"
)

func runCheck(t *testing.T, arguments ...string) (output string, err error) {
	var out strings.Builder
	command := mirrorCheckCommand()
	command.SilenceUsage = true
	command.SetArgs(append([]string{}, arguments...))
	command.SetOut(&out)
	command.SetErr(io.Discard)
	err = command.ExecuteContext(t.Context())
	return out.String(), err
}

func writeFile(t *testing.T, content string) string {
	name := filepath.Join(t.TempDir(), "server.properties")
	testutil.Must(t, os.WriteFile(name, []byte(content), 0o600))
	return name
}

func TestCheckExitCodeMatchesItsVerdict(t *testing.T) {
	cluster := brokertest.Start(t, brokertest.Topic("orders", 1)).Bootstrap()[0]
	for _, c := range []struct {
		arguments []string
		code      int
		text      string
	}{
		{[]string{"--from", cluster}, 0, "verdict=pass obstacles=0 unchecked=0 "},
		{[]string{"--from", cluster, "--config", writeFile(t, "broker.id=1\nlog.segment.bytes=1")}, 1, "verdict=fail obstacles=1 "},
		{[]string{"--config", writeFile(t, "listeners=SSL://:9093\nssl.keystore.location=absent.jks")}, 3, "verdict=unknown obstacles=0 unchecked=1 "},
		{nil, 2, "nothing to check"},
		{[]string{"--config", writeFile(t, "bootstrap.servers=kafka:9092")}, 2, "is not a broker's server.properties"},
		{[]string{"--config", writeFile(t, "")}, 2, "is not a broker's server.properties"},
		{[]string{"--config", writeFile(t, "broker.id=1"), "--topics", "orders"}, 2, "--topics needs a cluster"},
		{[]string{"--from", cluster, "--topics", "odrers"}, 2, "no topic to mirror"},
	} {
		output, err := runCheck(t, c.arguments...)
		var stderr strings.Builder
		code := cmdutil.ReportError(&stderr, err, func(error) string { return "" })
		if output += stderr.String(); code != c.code || !strings.Contains(output, c.text) {
			t.Errorf("%v: got the exit code %d and %q, want %d and %q", c.arguments, code, output, c.code, c.text)
		}
	}
}

func TestCheckPrintsTheSameJSONForEveryEncoding(t *testing.T) {
	type result struct {
		Verdict  string
		Findings []preflight.Finding
	}
	clitest.CheckEncodings(t, "log.segment.bytes=1\nbroker.id=1\nzookeeper.connect=a:1,b:1\n", func(name string) (r result, err error) {
		output, err := runCheck(t, "--config", name, "--output", "json")
		if output == "" {
			return r, err
		}
		err = json.Unmarshal([]byte(output), &r)
		if r.Verdict != "fail" || len(r.Findings) < 2 || r.Findings[0].Subjects[0] != name+": line 1" || len(r.Findings[1].Lines) == 0 {
			t.Errorf("got %s, want a failure with line 1, and the lines to add", output)
		}
		return r, err
	})
}
