package simulator

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"odradek/broker/base/testutil"
	"odradek/sim/campaign"
)

func TestViewChangesEverythingButTheLastLine(t *testing.T) {
	results := filepath.Join(t.TempDir(), "results")
	header := campaign.AppendResult(nil, campaign.ResultsHeader{Version: campaign.ResultsVersion, Guest: "g"})
	testutil.Must(t, os.WriteFile(results, append(header, `{"seed":1,"verdict":"pass","checks":{"passed":["unseen"]}}`...), 0o644))
	for view, start := range map[string]string{"": "checks that passed", "--view=lines": "checks that passed", "--view=summary": "1 of 1 seed passed"} {
		var out strings.Builder
		command := simCommand(nil, nil)
		command.SetArgs(strings.Fields("--merge " + results + " " + view))
		command.SetOut(&out)
		testutil.Must(t, command.Execute())
		const last = "\nseeds=1 passed=1 failed=0 unknown=0 seeds_per_hour=0 virtual_per_wall=0.0\n"
		if !strings.HasPrefix(out.String(), start) || !strings.HasSuffix(out.String(), last) {
			t.Errorf("%q printed\n%swant the start %q and the end %q", view, &out, start, last)
		}
	}
}
