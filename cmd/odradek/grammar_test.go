package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/base/testutil"
	"odradek/broker/brokertest"
	"odradek/internal/admin/groups"
)

func TestSpellingsAreEquivalent(t *testing.T) {
	t.Parallel()
	s := newSite(t, superUser)
	s.write("schema", moneySchema)
	s.expect("topic create list -p 2 -r 1 retention.ms=12345678", 0, "Created topic list")
	s.expect("group reset g -t list --to-earliest --yes", 0, "!nothing was changed")
	s.expect("schema create money --file @schema", 0, "")
	for kafka, others := range map[string][]string{
		"topic --list":                       {"topic list", "topics ls", "list topics", "-b " + s.cluster.Bootstrap()[0] + " topics list"},
		"topic --describe --topic list":      {"topic describe list", "get topic list", "topic describe -t list"},
		"group --describe --group g --state": {"group describe g --state", "consumer-groups show --state g"},
		"group --list --type classic":        {"group list --type classic"},
		"config --describe --topic list":     {"config get topic list"},
		"offsets --topic list":               {"offsets list -t list", "topic offsets l.*"},
		"consume --topic list --until end":   {"topic consume list --until end"},
		"dead-letters --topic list":          {"dead-letters resend list --dry-run", "dlq list list"},
		"schema list":                        {"schema --list", "schemas ls"},
		"schema get --subject money":         {"schema describe money", "schema --get money"},
	} {
		want := s.expect(kafka, 0, "")
		for _, line := range others {
			if got := s.expect(line, 0, ""); got != want {
				t.Errorf("%s printed %q, want %q as from %s", line, got, want, kafka)
			}
		}
	}
	for line, want := range map[string]string{
		"topic destroy list":                       "verbs alter, create, delete",
		"topic restore list":                       "did you mean `odradek undo --topic NAME --replace`",
		"topic reassign":                           "did you mean `odradek reassign`",
		"cluster rebalance":                        "did you mean `odradek cluster balance`",
		"topic alter-config list --set a=b":        "did you mean `--config KEY=VALUE`",
		"group seek g --to=start":                  "did you mean `--to-earliest`,",
		"group seek g --set":                       "unknown flag: --set (see odradek group --help)",
		"topic add-partitions list --num 1":        "did you mean `odradek topic alter NAME --partitions N`",
		"cluster destroy":                          "verbs balance,",
		"topic delete list other":                  "takes one topic",
		"topic delete other -t list":               "unexpected argument",
		"topic delete --create -t x":               "none of the others",
		"dead-letters resend list --dry-run --yes": "none of the others",
		"user add ann --add-config SCRAM-SHA-256=[password=a hunter2]": "!hunter2",
	} {
		s.expect(line, 2, want)
	}
	if got, want := execute(t, "", "version"), execute(t, "", "--version"); got != want {
		t.Errorf("version gives %+v, want %+v", got, want)
	}
}

func TestHelpGroupsEveryCommandByTask(t *testing.T) {
	_, tasks, _ := strings.Cut(execute(t, "", "--help").stdout, "Commands by task:")
	tasks, _, listed := strings.Cut(tasks, "\nAvailable Commands:\n")
	if !listed {
		t.Error("the help lacks the section Available Commands")
	}
	for _, c := range root().Commands() {
		if c.IsAvailableCommand() && !strings.Contains(tasks, " "+c.Name()+",") && !strings.Contains(tasks, " "+c.Name()+"\n") {
			t.Errorf("%s needs a task in cmd/internal/cli/tasks.go", c.CommandPath())
		}
	}
}

func TestDestructiveSpellingsHaveExactEffects(t *testing.T) {
	t.Parallel()
	s := newSite(t, superUser, brokertest.Topic("a", 1), brokertest.Topic("b", 1))
	client, err := kgo.NewClient(kgo.SeedBrokers(s.cluster.Bootstrap()...))
	testutil.Must(t, err)
	defer client.Close()
	// Each object has a command that lists it, and the text by which it appears there.
	objects := map[string][2]string{
		"topic": {"topic list", "spare"}, "group": {"group list", "readers"}, "share": {"group list", "workers"},
		"offset": {"group describe --all-groups", "readers  b "}, "acl": {"acl list", "User:ann"},
	}
	create := func() {
		s.expect("topic create spare --if-not-exists", 0, "")
		s.expect("group reset offsets readers -t a -t b --to-earliest --yes", 0, "")
		s.expect("acl add --allow-principal User:ann --operation read -t a", 0, "")
		testutil.Retry(t, "the share group", func() error {
			return groups.Commit(t.Context(), client, groups.Group{Group: "workers", Type: groups.Share}, kadm.Offsets{"a": {0: {Topic: "a"}}})
		})
	}
	create()
	for _, c := range []struct {
		line    string
		code    int
		removes string
	}{
		{"topic delete spare --execute=false", 0, ""}, {"rm topic spare --yes=0 --dry-run=false", 0, ""}, {"topic --delete=false -t spare", 2, ""},
		{"topic --describe=false -t spare", 2, ""}, {"topic delete records spare", 2, ""}, {"topics rm spare --execute=true", 0, "topic"},
		{"group delete readers --execute=false", 0, ""}, {"group delete-offsets readers -t b --yes=false", 0, ""},
		{"group delete offsets readers", 2, ""}, {"group --delete offsets readers", 2, ""}, {"group remove members readers", 2, ""},
		{"group rm offsets readers -t b", 0, "offset"}, {"share-group delete readers", 2, ""}, {"consumer-group delete workers", 2, ""},
		{"share-group delete-offsets readers -t b", 2, ""}, {"share-group reset readers -t b --to-latest --yes", 2, ""},
		{"delete share-groups --all-groups", 0, "share"}, {"consumer-groups --delete --all-groups", 0, "group offset"},
		{"group delete --all-groups", 0, "group offset share"},
		{"acl rm --allow-principal User:ann --operation read -t a --execute=false", 0, ""}, {"acls delete -t a --execute", 0, "acl"},
	} {
		s.expect(c.line, c.code, "")
		for name, o := range objects {
			testutil.Eventually(t, fmt.Sprintf("%q to remove exactly %q, as seen for the %s", c.line, c.removes, name), func() bool {
				return strings.Contains(s.expect(o[0], 0, ""), o[1]) != strings.Contains(c.removes, name)
			})
		}
		if c.removes != "" {
			create()
		}
	}
}
