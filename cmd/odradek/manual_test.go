package main

import (
	"errors"
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"odradek/broker/config"
	"odradek/chaos/oracle"
	"odradek/cmd/internal/cli/manpage"
)

var rewrite = flag.Bool("rewrite", false, "rewrite the generated pages of docs/")

const (
	repository = "../.."
	docs       = repository + "/docs"
)

// TestGeneratedPages checks that the generated pages in docs/ are up to date. `make docs` rewrites
// them.
func TestGeneratedPages(t *testing.T) {
	for name, content := range map[string]string{
		"checks.md":        checksPage(),
		"command-line.md":  commandLinePage(root()),
		"compatibility.md": compatibilityPage(t),
		"configuration.md": configurationPage(),
		"faults.md":        faultsPage(),
		"metrics.md":       metricsPage(t),
		"plans.md":         plansPage(),
		"scenarios.md":     scenariosPage(),
	} {
		if name == "faults.md" && runtime.GOOS != "linux" {
			continue // It lists what real processes support on Linux.
		}
		path := filepath.Join(docs, name)
		if *rewrite {
			if err := os.WriteFile(path, []byte(content), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		if written, err := os.ReadFile(path); err != nil || string(written) != content {
			t.Errorf("docs/%s is out of date (%v): run make docs", name, err)
		}
	}
}

// kafkaScripts pairs Apache Kafka's scripts with the equivalent commands, which have the same flag
// names.
var kafkaScripts = [][2]string{
	{"kafka-topics", "topic"}, {"kafka-configs", "config, user"}, {"kafka-console-producer", "produce"}, {"kafka-console-consumer", "consume"},
	{"kafka-consumer-groups", "group"}, {"kafka-groups", "group --list --type"}, {"kafka-reassign-partitions", "reassign"},
	{"kafka-leader-election", "elect-leaders"}, {"kafka-delete-records", "delete-records"}, {"kafka-get-offsets", "offsets"},
	{"kafka-transactions", "transactions"}, {"kafka-client-metrics", "config --entity-type client-metrics"}, {"kafka-acls", "acl"},
	{"kafka-log-dirs", "log-dirs"}, {"kafka-dump-log", "log dump"}, {"kafka-metadata-quorum", "quorum"}, {"kafka-features", "cluster upgrade"},
}

func commandLinePage(program *cobra.Command) string {
	var page strings.Builder
	page.WriteString("# Command line\n\nThis page is generated from the program's help by `make docs`.\n\n" + strings.TrimPrefix(program.Long, program.Short+".\n\n") + "\n\n" +
		"Exit codes: 0 success, 1 a check failed, 2 the command could not run, 3 the outcome is unknown.\n\n")
	page.WriteString("| Kafka script | equivalent |\n|---|---|\n")
	for _, each := range kafkaScripts {
		fmt.Fprintf(&page, "| `%s` | `odradek %s` |\n", each[0], strings.ReplaceAll(each[1], ", ", "`, `odradek "))
	}
	page.WriteByte('\n')
	var sections strings.Builder
	eachCommand(program, func(c *cobra.Command) {
		name := c.CommandPath()
		fmt.Fprintf(&page, "- [%s](#%s): %s\n", name, strings.ReplaceAll(name, " ", "-"), c.Short)
		writeCommand(&sections, c)
	})
	return page.String() + sections.String()
}

// eachCommand visits the commands below parent, except those that cobra adds.
func eachCommand(parent *cobra.Command, visit func(*cobra.Command)) {
	for _, c := range parent.Commands() {
		if c.IsAvailableCommand() && c.Name() != "help" && c.Name() != "completion" {
			visit(c)
			eachCommand(c, visit)
		}
	}
}

func writeCommand(page *strings.Builder, c *cobra.Command) {
	about := c.Short + "."
	if c.Long != "" {
		about = c.Long
	}
	fmt.Fprintf(page, "\n## %s\n%s\n", c.CommandPath(), about)
	if c.Example != "" {
		fmt.Fprintf(page, "\n```sh\n%s\n```\n", strings.TrimSpace(strings.ReplaceAll(c.Example, "\n  ", "\n")))
	}
	if !c.Runnable() {
		return
	}
	header := "\n| flag | description | default |\n|---|---|---|\n"
	c.LocalFlags().VisitAll(func(f *pflag.Flag) {
		if f.Hidden || f.Name == "help" {
			return
		}
		value, usage := pflag.UnquoteUsage(f)
		fmt.Fprintf(page, "%s| `%s` | %s | %s |\n", header, strings.TrimSpace(strings.TrimPrefix("-"+f.Shorthand+", --"+f.Name+" "+value, "-, ")), cell(usage), code(manpage.FlagDefault(f)))
		header = ""
	})
}

func configurationPage() string {
	var page strings.Builder
	page.WriteString("# Configuration\n\nThis page is generated from the key definitions by `make docs`. The keys have Kafka's names and, unless stated otherwise, Kafka's meanings and defaults.\n\n" +
		"A node reads its configuration from a properties file (`odradek serve --config FILE`) and from `--set KEY=VALUE`. Keys marked *dynamic* can be changed while nodes run, with `odradek config` or any Kafka tool. " +
		"Keys marked *no effect* are accepted so that existing files load. Keys that start with `internal.` are for tests and for the broker's own state, and are not listed.\n\n" +
		"A node starts only with `--data`, `log.dirs` or `log.dir`. It does not use Kafka's default for `log.dir`.\n")
	for _, s := range []struct {
		title string
		scope config.Scope
	}{
		{"Nodes", config.ScopeBroker}, {"Topics", config.ScopeTopic}, {"Groups", config.ScopeGroup}, {"Client metrics", config.ScopeClientMetrics},
	} {
		fmt.Fprintf(&page, "\n## %s\n| key | type | default | allowed | meaning |\n|---|---|---|---|---|\n", s.title)
		for _, key := range config.Keys(s.scope) {
			// Key.Internal only hides a key from DescribeConfigs. Operators do set some of those keys.
			if !strings.HasPrefix(key.Name, "internal.") {
				fmt.Fprintf(&page, "| `%s` | %s | %s | %s | %s%s |\n", key.Name, strings.ToLower(key.Type.String()), code(keyDefault(key)), cell(key.Rule.Text), cell(key.Doc), keyMarks(key, s.scope))
			}
		}
	}
	return page.String() + rejectedKeys() + ignoredKeys()
}

func keyDefault(key *config.Key) string {
	var fallbacks []string
	for _, fallback := range key.Fallbacks {
		fallbacks = append(fallbacks, fallback.Name)
	}
	if len(fallbacks) > 0 {
		return strings.Join(fallbacks, ", ")
	}
	return key.Default
}

func keyMarks(key *config.Key, scope config.Scope) string {
	var marks string
	if key.Dynamic && scope == config.ScopeBroker {
		marks += " *Dynamic.*"
	}
	if key.Inert {
		marks += " *No effect.*"
	}
	return marks
}

// cell escapes text for a Markdown table cell.
func cell(text string) string {
	return strings.NewReplacer("|", "\\|", "\n", " ", "<", "&lt;").Replace(text)
}

func code(text string) string {
	if text == "" {
		return ""
	}
	return "`" + cell(text) + "`"
}

var (
	inlineCommand = regexp.MustCompile("`(?:bin/)?odradek ([a-z][^`\n]*)`")
	blockCommand  = regexp.MustCompile(`^\s*(?:echo [^|]*\| )?(?:bin/)?odradek ([a-z].*)`)
	shellWord     = regexp.MustCompile(`'[^']*'|\S+`)
)

// TestCommandsInPages parses each command line that a page shows, as the program would.
func TestCommandsInPages(t *testing.T) {
	paths, err := filepath.Glob(docs + "/*.md")
	if err != nil || len(paths) == 0 {
		t.Fatal("no pages", err)
	}
	seen := 0
	for _, path := range append(paths, repository+"/README.md", repository+"/CONTRIBUTING.md", repository+"/examples/stream-and-batch/README.md") {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		for _, line := range shownCommands(string(text)) {
			seen++
			if err := parseLine(line); err != nil {
				t.Errorf("%s: odradek %s: %v", filepath.Base(path), line, err)
			}
		}
	}
	if seen < 20 {
		t.Errorf("only %d command lines found", seen)
	}
}

// shownCommands returns the arguments of every odradek command in a page's inline code and code
// blocks.
func shownCommands(page string) []string {
	var all []string
	fenced := false
	for line := range strings.SplitSeq(strings.ReplaceAll(page, "\\\n", " "), "\n") {
		if strings.HasPrefix(line, "```") {
			fenced = !fenced
		}
		if match := blockCommand.FindStringSubmatch(line); match != nil && (fenced || strings.HasPrefix(line, "    ")) {
			all = append(all, match[1])
			continue
		}
		for _, match := range inlineCommand.FindAllStringSubmatch(line, -1) {
			all = append(all, match[1])
		}
	}
	return all
}

func parseLine(line string) error {
	words := shellWord.FindAllString(line, -1)
	for i, word := range words {
		if word[0] != '\'' && strings.ContainsAny(word, "<>|#&") { // the rest is shell syntax
			words = words[:i]
			break
		}
		words[i] = strings.Trim(word, "'\"…")
	}
	command, rest, err := root().Find(words)
	if err != nil {
		return err
	}
	for i, word := range rest { // A placeholder such as N stands for any value.
		if strings.Trim(word, "ABCDEFGHIJKLMNOPQRSTUVWXYZ") == "" {
			rest[i] = "1"
		}
	}
	if err := command.ParseFlags(rest); !errors.Is(err, pflag.ErrHelp) {
		return err
	}
	return nil
}

func checksPage() string {
	var page strings.Builder
	page.WriteString("# Checks\n\nThese are the checks of a [simulation](development.md#what-is-checked). This page is generated by `make docs`.\n")
	for _, section := range oracle.Sections() {
		fmt.Fprintf(&page, "\n## %s\n\n| check | fails if |\n|---|---|\n", section.Title)
		for _, c := range section.Checks {
			fmt.Fprintf(&page, "| `%s` | %s |\n", c.Name, c.Failure)
		}
	}
	page.WriteString("\n## Excuses\nThe checks of client histories have [their own](../linearizability/validate/doc.go).\n\n| excuse | applies if |\n|---|---|\n")
	excuses := oracle.Excuses()
	for _, name := range slices.Sorted(maps.Keys(excuses)) {
		fmt.Fprintf(&page, "| `%s` | %s |\n", name, excuses[name])
	}
	return page.String()
}
