package main

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"odradek/cmd/internal/cli/clitest"
	"odradek/sim/campaign"
)

// Two shards are merged, and a results file of another campaign is rejected.
func TestResultsFilesAreMerged(t *testing.T) {
	dir := t.TempDir()
	write := func(name, guest string, lines ...any) string {
		text := campaign.AppendResult(nil, campaign.ResultsHeader{Version: campaign.ResultsVersion, Guest: guest, For: "1m0s"})
		for _, line := range lines {
			text = campaign.AppendResult(text, line)
		}
		name = filepath.Join(dir, name)
		if err := os.WriteFile(name, text, 0o644); err != nil {
			t.Fatal(err)
		}
		return name
	}
	a := write("a", "g", campaign.Record{Seed: 1, Verdict: "pass", Hash: "1"})
	b := write("b", "g", campaign.Record{Seed: 2, Verdict: "fail", Kinds: []string{"lost-write"}})
	rerun := write("again", "g", campaign.Record{Seed: 1, Verdict: "pass", Hash: "2"})
	other := write("other", "h")
	r := odradek(t, "", "sim", "--merge", a+","+b)
	if r.code != 1 || !strings.HasPrefix(r.lastLine(), "seeds=2 passed=1 failed=1 ") || !strings.Contains(r.stdout, "lost-write: 1 seed") {
		t.Errorf("got %+v, want exit code 1, the prefix %q and %q", r, "seeds=2 passed=1 failed=1 ", "lost-write: 1 seed")
	}
	if r := odradek(t, "", "sim", "--merge", a+","+rerun); r.code != 3 || !strings.Contains(r.stdout, "seed=1 gave different hashes") {
		t.Errorf("got %+v, want exit code 3 and %q", r, "seed=1 gave different hashes")
	}
	if r := odradek(t, "", "sim", "--merge", a+","+other); r.code != 2 || !strings.Contains(r.stderr, "another campaign") {
		t.Errorf("got %+v, want exit code 2 and %q", r, "another campaign")
	}
}

func TestResultsFileInAnyEncoding(t *testing.T) {
	const content = `{"odradek_results":1,"guest":"ab","for":"1m0s"}` + "\n" + `{"seed":1,"verdict":"pass"}` + "\n"
	clitest.CheckEncodings(t, content, func(name string) (result, error) {
		r := execute(t, "", "sim", "--merge", name)
		if r.code == 2 {
			return r, errors.New(r.stderr)
		}
		return r, nil
	})
}

func TestADistributedCampaignNeedsSeeds(t *testing.T) {
	if r := odradek(t, "", "sim", "--distribute", "campaign"); r.code == 0 || !strings.Contains(r.stderr, "needs --seeds") {
		t.Errorf("got %+v, want a failure and %q", r, "needs --seeds")
	}
	if r := odradek(t, "", "sim", "--distribute", "campaign", "--seeds", "1..2", "--shard", "0/2"); r.code != 2 || !strings.Contains(r.stderr, "shard") {
		t.Errorf("got %+v, want exit code 2 and %q", r, "shard")
	}
}
