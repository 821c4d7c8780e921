package main

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"odradek/broker/brokertest"
	"odradek/cmd/internal/cli/grammar"
)

// A probe is a valid command line, to which the test adds each other flag of its command.
type probe struct {
	line  string
	code  int    // the line's exit code
	setup string // runs before each attempt, and makes the line repeatable
	// quiet lists the flags that apply to the line, but whose effect does not show in its output on
	// this cluster.
	quiet string
}

var probes = []probe{
	{line: "acl --add --allow-principal User:a --group b", quiet: "yes"},
	{line: "acl --list", quiet: "yes"},
	{line: "acl --remove --group b", setup: "acl --add --allow-principal User:a --group b"},
	{line: "apply @new", code: 1, quiet: "prefix", setup: "apply @cluster --prune topics --execute"},
	{line: "changes --kind topic", quiet: "limit"},
	{line: "clients", quiet: "throttled top"},
	{line: "cluster status"},
	{line: "cluster upgrade status"},
	{line: "config --alter --topic t --add-config retention.ms=-1"},
	{line: "config --describe --topic t"},
	{line: "consume --topic t --from-beginning --until end --print-key", quiet: "group last max-messages skip-message-on-error timeout-ms use-schema-registry"},
	{line: "dead-letters --list --topic t", quiet: "show-sent"},
	{line: "dead-letters --resend --topic t", quiet: "show-sent"},
	{line: "dead-letters --discard --topic t", quiet: "show-sent", setup: "topic delete t.odradek-sent --if-exists"},
	{line: "delete-records --offset-json-file @offsets"},
	{line: "elect-leaders --election-type preferred --topic t --partition 0"},
	{line: "export"},
	{line: "group --delete --group gone", quiet: "execute", setup: "group --reset-offsets --group gone --topic t --to-earliest --execute"},
	{line: "group --delete-offsets --group gone --topic t", quiet: "execute", setup: "group --reset-offsets --group gone --topic t --to-earliest --execute"},
	{line: "group --describe --group g", quiet: "offsets"},
	{line: "group --list"},
	{line: "group --reset-offsets --group g --topic t --to-earliest", quiet: "all-topics"},
	{line: "log-dirs --describe"},
	{line: "offsets"},
	{line: "produce --topic sink", quiet: "header key sync tombstone"},
	{line: "quorum describe"},
	{line: "reassign --cancel --reassignment-json-file @moves", code: 2, quiet: "preserve-throttles"},
	{line: "reassign --execute --reassignment-json-file @moves", quiet: "additional disallow-replication-factor-change"},
	{line: "reassign --generate --topics-to-move-json-file @topics --broker-list 1", quiet: "disable-rack-aware"},
	{line: "reassign --list"},
	{line: "reassign --verify --reassignment-json-file @moves", quiet: "preserve-throttles"},
	{line: "schema register --subject s --file @schema"},
	{line: "schema check --subject s --file @schema"},
	{line: "schema get --subject s"},
	{line: "schema list"},
	{line: "topic --alter --topic t --delete-config segment.ms", quiet: "if-exists"},
	{line: "topic --create --topic new", setup: "apply @cluster --prune topics --execute", quiet: "if-not-exists"},
	{line: "topic --delete --topic new", setup: "apply @new --execute", quiet: "if-exists"},
	{line: "topic --describe", quiet: "if-exists partition-size-limit-per-response"},
	{line: "topic --list"},
	{line: "transactions describe-producers --topic t --partition 0"},
	{line: "transactions find-hanging --topic t", quiet: "max-transaction-timeout"},
	{line: "transactions list", quiet: "duration-filter transactional-id-pattern"},
	{line: "undo"},
	{line: "user --add --user ann", quiet: "iterations"},
	{line: "user --delete --user bob", setup: "user --add --user bob --iterations 4096"},
	{line: "user --list"},
}

// unprobed matches the commands that start processes, or that need more than one healthy node: other
// nodes, a second cluster, an object store, a data directory, a Compose file or an open transaction.
var unprobed = regexp.MustCompile(`^odradek (backup|bench|chaos|check|container-network|doctor|import-compose|log|mirror|mutants|restore|secure|serve|sim|user --rotate|` +
	`cluster (balance|decommission|down|drain|maintenance|node|pin|replace|unpin|unthrottle|up|upgrade finalize)|` +
	`quorum (\w+-controller|mark-\w+|recover|unregister)|transactions (abort|describe|force-terminate))( |$)`)

// connectionFlags are implemented once for all commands, and have tests of their own.
var connectionFlags = []string{"bootstrap-server", "command-config", "schema-registry-url", "wait", "timeout"}

// listing matches the commands and actions that must be able to print JSON.
var listing = regexp.MustCompile(`(^| |--)(list|describe|status|stat|get)\b`)

// actionsOf returns a command's path with each of its actions, such as --list, or only the path.
func actionsOf(c *cobra.Command) (actions []string) {
	for _, verb := range grammar.Verbs(c) {
		actions = append(actions, c.CommandPath()+" --"+verb)
	}
	if actions == nil {
		return []string{c.CommandPath()}
	}
	return actions
}

func TestEveryActionIsProbed(t *testing.T) {
	eachCommand(root(), func(c *cobra.Command) {
		for _, action := range actionsOf(c) {
			isProbed := slices.ContainsFunc(probes, func(p probe) bool { return strings.HasPrefix("odradek "+p.line+" ", action+" ") })
			if c.Runnable() && !isProbed && !unprobed.MatchString(action) {
				t.Errorf("%s needs a row in probes", action)
			}
			if (listing.MatchString(action) || c.Flag("list") != nil) && c.Flag("output") == nil {
				t.Errorf("%s lists or describes, and needs --output json", action)
			}
		}
	})
}

// oddArgument returns a flag with a value that the parser accepts, but that is invalid or matches
// nothing. A command that uses the value therefore fails or prints something else.
func oddArgument(f *pflag.Flag) string {
	switch {
	case f.NoOptDefVal != "":
		return "--" + f.Name
	case f.Name == "output", f.Name == "input":
		return "--" + f.Name + "=json"
	case f.Name == "partitions":
		return "--partitions=-7"
	case strings.Contains(f.Value.Type(), "int"):
		return "--" + f.Name + "=7777"
	case f.Value.Type() == "duration":
		return "--" + f.Name + "=-1s"
	}
	return "--" + f.Name + "=odd=odd"
}

func TestEveryFlagTakesEffectOrIsRejected(t *testing.T) {
	t.Parallel()
	s := newSite(t, superUser, brokertest.Topic("t", 1), brokertest.Topic("sink", 1), brokertest.Set("offsets.topic.num.partitions", "1"))
	s.write("cluster", "topics: {t: {}, sink: {}}")
	s.write("new", "topics: {new: {}}")
	s.write("schema", moneySchema)
	s.write("offsets", `{"version": 1, "partitions": [{"topic": "t", "partition": 0, "offset": 0}]}`)
	s.write("moves", `{"version": 1, "partitions": [{"topic": "t", "partition": 0, "replicas": [1]}]}`)
	s.write("topics", `{"version": 1, "topics": [{"topic": "t"}]}`)
	runSteps(t, s.cluster, []step{
		{line: "produce --topic t", input: "first\nsecond\n"},
		{line: "group --reset-offsets --group g --topic t --to-earliest --execute"},
	})
	for _, p := range probes {
		p.check(s)
	}
}

func (p probe) check(s site) {
	const input = "y\n" // a confirmation, a password or a record
	var last result
	attempt := func(argument string) result {
		if p.setup != "" && last.code == 0 { // A rejected line has changed nothing.
			if r := s.run(input, p.setup); r.code != 0 {
				s.t.Fatalf("%s: got %+v, want exit code 0", p.setup, r)
			}
		}
		last = s.run(input, p.line+" "+argument)
		return last
	}
	attempt("") // Only the first run sees what earlier probes have left.
	plain, words := attempt(""), strings.Fields(p.line)
	command, _, err := root().Find(words)
	if err != nil || plain.code != p.code {
		s.t.Errorf("%s: got %+v, want exit code %d", p.line, plain, p.code)
		return
	}
	command.Flags().VisitAll(func(f *pflag.Flag) {
		if slices.Contains(words, "--"+f.Name) || slices.Contains(append(strings.Fields(p.quiet), connectionFlags...), f.Name) {
			return
		}
		if f.Name == "yes" && f.Hidden || f.Name == "dry-run" && strings.HasSuffix(f.Usage, "which is the default") {
			return // Package grammar adds these where they state the default.
		}
		switch r := attempt(oddArgument(f)); {
		case r == plain:
			s.t.Errorf("%s: %s has no visible effect; reject it, or list it as quiet", p.line, oddArgument(f))
		case f.Name == "output" && listing.MatchString(p.line) && !json.Valid([]byte(r.stdout)):
			s.t.Errorf("%s --output json: got %+v, want JSON", p.line, r)
		}
	})
}

func TestNoFlagSilentlyDropsAValue(t *testing.T) {
	eachCommand(root(), func(c *cobra.Command) {
		c.Flags().VisitAll(func(f *pflag.Flag) {
			for _, values := range [][2]string{{"17", "23"}, {"17s", "23s"}, {"json", "text"}} {
				// A shorthand for other flags has no value of its own.
				if c.Flags().Set(f.Name, values[0]) != nil || f.Value.String() == "" {
					continue
				}
				var warnings strings.Builder
				c.SetErr(&warnings)
				err := c.Flags().Set(f.Name, values[1])
				if keepsFirst := strings.Contains(f.Value.String(), values[0]); keepsFirst != (err == nil && warnings.Len() == 0) {
					t.Errorf("%s: --%s twice gives %s, error %v and warning %q; want both values or a report", c.CommandPath(), f.Name, f.Value, err, &warnings)
				}
				return
			}
		})
	})
}

func TestFlagsThatWouldMisleadAreRejected(t *testing.T) {
	t.Parallel()
	s := newSite(t, brokertest.Topic("t", 1))
	for line, want := range map[string]string{
		"topic --create --topic first --topic second":                       "accepts only one value",
		"topic --alter --topic t --replication-factor 3 --partitions 2":     "use odradek reassign",
		"acl --remove --force --topic t --operation write":                  "--operation can only be used with --allow-principal",
		"acl --remove --force --topic t --allow-host 10.0.0.1":              "--allow-host can only be used with",
		"acl --add --allow-principal User:a --producer --topic t --cluster": "do not apply to --cluster",
	} {
		s.expect(line, 2, want)
	}
	s.expect("topic --create --topic u --topic u --partitions 1 --partitions 2", 0, "--partitions is repeated … Created topic u")
	s.expect("acl --list --operation read", 0, "warning: --operation applies only to")
	s.expect("config --describe --topic t --delete-config a", 0, "warning: --delete-config applies only to")
	s.expect("topic --list --partitions 3", 0, "warning: --partitions applies only to --create")
	s.expect("topic --delete --topic t --partitions 3", 2, "can only be used with")
	s.expect("group --list --group g", 0, "warning: --group applies only to --describe")
	s.expect("acl --add --allow-principal User:a --group g --operation read", 0, "")
	s.expect("acl --list --resource-pattern-type prefixed --output json", 0, "[]")
	s.expect("acl --list --output json", 0, `[{"resource_type":"GROUP","pattern_type":"LITERAL","resource_name":"g","permission":"ALLOW","principal":"User:a","operation":"READ","host":"*"}]`)
}
