package simulator

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"odradek/broker/base/testutil"
	"odradek/sim"
	"odradek/sim/campaign"
	"odradek/sim/services"
)

// The arguments in deploy/campaign.yaml are valid flags, and it has as many shards as pods.
func TestCampaignManifestMatchesFlags(t *testing.T) {
	text, err := os.ReadFile(filepath.Join("..", "..", "..", "..", "deploy", "campaign.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	var arguments []string
	for _, m := range regexp.MustCompile(`(?m)^ +- (--\S+)$`).FindAllStringSubmatch(string(text), -1) {
		arguments = append(arguments, strings.ReplaceAll(m[1], "$(SHARD)", "3"))
	}
	command := simCommand(nil, nil)
	if err := command.ParseFlags(arguments); err != nil || len(arguments) != 4 {
		t.Fatalf("got the arguments %q and error %v, want four valid flags", arguments, err)
	}
	shard, err := campaign.ParseShard(command.Flag("shard").Value.String())
	if err != nil || shard.Of != 16 {
		t.Errorf("got shard %+v and error %v, want one of 16", shard, err)
	}
	for _, words := range []string{"completionMode: Indexed", "completions: 16", "parallelism: 16"} {
		if !strings.Contains(string(text), words) {
			t.Errorf("the manifest lacks %q", words)
		}
	}
}

func TestResultsFileResumesOnlyTheSameCampaign(t *testing.T) {
	dir := t.TempDir()
	guest := filepath.Join(dir, "guest.wasm")
	if err := os.WriteFile(guest, []byte("one"), 0o644); err != nil {
		t.Fatal(err)
	}
	o := simOptions{resultsFile: filepath.Join(dir, "kept"), guestFile: guest}
	first, err := o.openResults()
	if err != nil {
		t.Fatal(err)
	}
	first.write(campaign.Record{Seed: 7, Verdict: "pass"})
	first.markInterrupt(&sim.Campaign{First: 6, Last: 20, Shard: campaign.Shard{Index: 1, Of: 2}}, map[uint64]bool{7: true})
	wantInFile(t, o.resultsFile, `{"seed":9,"open":["interrupted"]}`)
	if err := first.close(); err != nil {
		t.Fatal(err)
	}
	second, err := o.openResults()
	if err != nil || len(second.known) != 1 || second.known[0].Seed != 7 {
		t.Fatalf("reopening: got %+v and error %v, want the result of seed 7", second, err)
	}
	second.write(campaign.Record{Seed: 9, Verdict: "fail"})
	wantInFile(t, o.resultsFile, `"pass"}`+"\n"+`{"seed":9,"verdict":"fail"}`)
	if err := second.close(); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(guest, []byte("two"), 0o644); err != nil {
		t.Fatal(err)
	}
	if _, err := o.openResults(); err == nil || !strings.Contains(err.Error(), "another campaign") {
		t.Errorf("a results file of another guest: got error %v, want an error and %q", err, "another campaign")
	}
}

func TestResultsOfAnotherBuildOfTheAppAreRejected(t *testing.T) {
	dir := t.TempDir()
	o := simOptions{resultsFile: filepath.Join(dir, "kept"), guestFile: filepath.Join(dir, "guest.wasm")}
	testutil.Must(t, os.WriteFile(o.guestFile, nil, 0o644))
	o.app.file = services.ForPackage("./billing", 1)
	results, err := o.openResults()
	testutil.Must(t, err)
	testutil.Must(t, results.close())
	o.app.file.Checksum = "changed"
	if _, err := o.openResults(); err == nil || !strings.Contains(err.Error(), "build changed") {
		t.Errorf("got error %v, want one that names the other build", err)
	}
}
