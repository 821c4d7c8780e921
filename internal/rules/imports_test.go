package rules

import (
	"iter"
	"slices"
	"strings"
	"testing"
)

// allowed lists, for each broker package, the other broker packages that it may import. Every
// broker package outside the directories of libraries must have an entry.
var allowed = map[string][]string{
	"broker/controller/internal/datadir":  {"broker/config", "broker/controller/decide", "broker/env", "broker/metadata"},
	"broker/controller/internal/raftnode": {"broker/env", "broker/env/sometimes", "broker/base/broadcast", "broker/base/silence"},

	"broker/env":                  {},
	"broker/env/osenv":            {"broker/env"},
	"broker/env/memenv":           {"broker/env"},
	"broker/env/guestenv":         {"broker/env"},
	"broker/env/buggify":          {},
	"broker/env/sometimes":        {},
	"broker/env/slowenv":          {"broker/env"},
	"broker/env/room":             {"broker/env"},
	"broker/env/envtest":          {"broker/env"},
	"broker/record":               {},
	"broker/balance":              {},
	"broker/config":               {"broker/sasl", "broker/base/clamp", "broker/base/textfile"},
	"broker/metadata":             {"broker/base/persistent"},
	"broker/acl":                  {"broker/base/strset", "broker/base/persistent", "broker/protocol/kept", "broker/loggers", "broker/metadata"},
	"broker/wire":                 {"broker/base/silence", "broker/env", "broker/env/sometimes"},
	"broker/sasl":                 {"broker/base/strset"},
	"broker/secure":               {"broker/config", "broker/env", "broker/loggers", "broker/sasl", "broker/wire", "broker/base/logins"},
	"broker/secure/tlsnet":        {"broker/base/certchain", "broker/config", "broker/env", "broker/secure", "broker/base/textfile"},
	"broker/secure/tlstest":       {"broker/base/authority"},
	"broker/secure/oauth":         {"broker/base/strset", "broker/config", "broker/sasl", "broker/secure", "broker/secure/tlsnet", "broker/base/textfile"},
	"broker/metrics":              {},
	"broker/metrics/exporter":     {"broker/metrics"},
	"broker/server":               {"broker/base/strset", "broker/internal/budget", "broker/env", "broker/env/buggify", "broker/loggers", "broker/metrics", "broker/sasl", "broker/wire", "broker/base/logins", "broker/base/pause", "broker/base/unread", "broker/protocol/clientload"},
	"broker/server/hostile":       {},
	"broker/wire/genschema":       {},
	"broker/commitlog":            {"broker/config", "broker/env", "broker/env/buggify", "broker/record", "broker/env/sometimes", "broker/base/clamp"},
	"broker/commitlog/cleaner":    {"broker/commitlog", "broker/env/buggify", "broker/record"},
	"broker/controller":           {"broker/protocol/errorresponse", "broker/internal/history", "broker/base/silence", "broker/protocol/health", "broker/protocol/logreport", "broker/base/broadcast", "broker/base/pause", "broker/balance", "broker/controller/decide", "broker/controller/internal/datadir", "broker/controller/internal/raftnode", "broker/controller/raftstore", "broker/env", "broker/env/buggify", "broker/metadata", "broker/metrics", "broker/config", "broker/wire", "broker/env/sometimes"},
	"broker/controller/decide":    {"broker/base/clamp", "broker/protocol/changes", "broker/protocol/kept", "broker/internal/history", "broker/protocol/health", "broker/protocol/logreport", "broker/protocol/restored", "broker/protocol/topicname", "broker/acl", "broker/balance", "broker/config", "broker/metadata", "broker/sasl", "broker/env/sometimes"},
	"broker/controller/raftstore": {"broker/env", "broker/env/sometimes"},
	"broker/replica":              {"broker/loggers", "broker/protocol/changes", "broker/protocol/kept", "broker/replica/internal/lifecycle", "broker/protocol/health", "broker/protocol/logreport", "broker/config", "broker/quota", "broker/env", "broker/env/room", "broker/env/buggify", "broker/commitlog", "broker/commitlog/cleaner", "broker/record", "broker/metadata", "broker/metrics", "broker/wire", "broker/env/sometimes", "broker/protocol/problem", "broker/base/pause", "broker/tier", "broker/tier/format"},
	"broker/coord":                {"broker/commitlog", "broker/metadata", "broker/record", "broker/replica", "broker/env/sometimes"},
	"broker/coord/golden":         {"broker/coord"},
	"broker/group":                {"broker/internal/budget", "broker/protocol/kept", "broker/config", "broker/coord", "broker/group/assign", "broker/group/streams", "broker/metadata", "broker/env/sometimes", "broker/base/multimap", "broker/base/pattern"},
	"broker/group/assign":         {"broker/metadata"},
	"broker/group/streams":        {"broker/group/assign"},
	"broker/quota":                {"broker/config", "broker/metadata"},
	"broker/lag":                  {"broker/env", "broker/metadata", "broker/replica", "broker/txn/courier", "broker/wire", "broker/protocol/backlog"},
	"broker/internal/budget":      {"broker/protocol/clientload"},
	"broker/internal/deadletter":  {"broker/protocol/kept", "broker/acl", "broker/commitlog", "broker/config", "broker/metadata", "broker/record", "broker/replica", "broker/share/state", "broker/protocol/topicname"},
	"broker/share":                {"broker/internal/deadletter", "broker/base/pause", "broker/config", "broker/metadata", "broker/share/state", "broker/env/sometimes", "broker/base/multimap"},
	"broker/share/state":          {"broker/internal/budget", "broker/protocol/kept", "broker/coord", "broker/metadata", "broker/base/multimap"},
	"broker/inspect":              {"broker/protocol/kept", "broker/commitlog", "broker/controller/raftstore", "broker/env", "broker/metadata", "broker/record", "broker/replica"},
	"broker/txn":                  {"broker/internal/budget", "broker/config", "broker/coord", "broker/env/sometimes"},
	"broker/txn/courier":          {"broker/env", "broker/metadata", "broker/wire"},
	"broker/txn/enlist":           {"broker/coord", "broker/env", "broker/env/buggify", "broker/metadata", "broker/txn", "broker/txn/courier", "broker/wire"},
	"broker/txn/markers":          {"broker/env", "broker/env/buggify", "broker/metadata", "broker/txn", "broker/txn/courier", "broker/wire", "broker/env/sometimes"},
	"broker/api":                  {"broker/protocol/errorresponse", "broker/base/strset", "broker/internal/budget", "broker/protocol/permission", "broker/protocol/changes", "broker/protocol/kept", "broker/internal/history", "broker/internal/deadletter", "broker/sasl", "broker/acl", "broker/commitlog", "broker/config", "broker/coord", "broker/env/buggify", "broker/group", "broker/group/assign", "broker/group/streams", "broker/loggers", "broker/metadata", "broker/metrics", "broker/quota", "broker/record", "broker/replica", "broker/server", "broker/share", "broker/share/state", "broker/txn", "broker/txn/enlist", "broker/wire", "broker/env/sometimes", "broker/protocol/backuprpc", "broker/protocol/clientload", "broker/protocol/finished", "broker/protocol/placed", "broker/protocol/problem", "broker/protocol/backlog", "broker/base/pause", "broker/tier", "broker/protocol/restored", "broker/protocol/tiersize", "broker/base/pattern", "broker/base/fair", "broker/protocol/paging", "broker/protocol/topicname"},
	"broker/loggers":              {},
	"broker/brokertest":           {"broker/protocol/admintest", "broker/base/broadcast", "broker/base/ports", "broker", "broker/config", "broker/env", "broker/env/memenv", "broker/env/osenv", "broker/metadata", "broker/server", "broker/wire", "broker/tier/store", "broker/protocol/errorresponse"},
	"broker": {
		"broker/internal/budget", "broker/internal/vitals", "broker/base/names", "broker/base/strset", "broker/protocol/health",
		"broker/internal/history", "broker/protocol/kept", "broker/protocol/changes",
		"broker/protocol/logreport", "broker/internal/deadletter", "broker/protocol/errorresponse",
		"broker/acl", "broker/api", "broker/commitlog", "broker/commitlog/cleaner", "broker/config", "broker/controller", "broker/coord", "broker/env", "broker/env/room", "broker/group", "broker/lag", "broker/loggers", "broker/metadata", "broker/metrics",
		"broker/quota", "broker/record", "broker/replica", "broker/sasl", "broker/secure", "broker/server", "broker/share", "broker/share/state", "broker/txn", "broker/txn/enlist", "broker/txn/markers", "broker/wire", "broker/protocol/backlog", "broker/base/clamp", "broker/base/unread", "broker/protocol/problem",
		"broker/protocol/clientload", "broker/tier", "broker/tier/backup", "broker/tier/store",
	},

	"broker/replica/internal/lifecycle": {},
	"broker/internal/vitals":            {"broker/controller", "broker/env", "broker/env/room", "broker/metadata", "broker/wire", "broker/base/pause", "broker/protocol/health"},

	"broker/internal/history": {"broker/metadata", "broker/protocol/kept", "broker/base/pause", "broker/protocol/backuprpc", "broker/protocol/changes", "broker/protocol/problem"},

	"broker/metadata/metadatatest": {"broker/metadata"},
}

// Every broker package may import the package for assertions, and the nodes' client IDs.
const assertions, privateProtocol = "broker/base/invariant", "broker/protocol/private"

// Every broker package that may open connections with package wire may do so through links.
const links = "broker/protocol/link"

// Every broker package may import the list of long timers.
const longTimers = "broker/base/aging"

// libraries lists the broker's directories that tools and the harness use too, each with the other
// directories that its packages may import.
var libraries = map[string][]string{
	"broker/base":     {},
	"broker/protocol": {"broker/base", "broker/env", "broker/metadata", "broker/record", "broker/wire"},
	"broker/tier": {
		"broker/base", "broker/brokertest", "broker/commitlog", "broker/config", "broker/coord", "broker/env",
		"broker/loggers", "broker/metadata", "broker/protocol", "broker/record", "broker/wire",
	},
}

// topDirectories is the order of the top directories. Each imports only those before it.
var topDirectories = []string{
	"linearizability", "reports", "broker", "internal", "chaos", "bench", "sim", "cmd",
	"compat", "deploy", "e2e", "examples",
}

// harness lists the directories that test a broker from outside. They use it only through its
// protocol and its binary, so they may import only its libraries.
var harness = []string{"chaos", "sim", "bench"}

// harnessExceptions lists the other broker packages that some harness packages may import.
var harnessExceptions = map[string][]string{
	"chaos/apps/simregistry": {"broker", "broker/acl", "broker/server"}, // runs a schema registry
	"chaos/extreme":          {"broker/record", "broker/wire"},          // encodes requests
	"sim/app":                {"broker/env/guestenv"},                   // runs inside a guest
}

// simulatorTools lists the packages below sim that build on the simulator, which must not import them.
var simulatorTools = []string{"sim/appbuild", "sim/compose", "sim/durability", "sim/incidents", "sim/services", "sim/summary", "sim/why"}

func TestTopDirectoriesImportOnlyLowerOnes(t *testing.T) {
	rank := func(pkg string) int {
		top, _, _ := strings.Cut(pkg, "/")
		return slices.Index(topDirectories, top)
	}
	for s, target := range projectImports(t) {
		if rank(s.pkg) < 0 {
			t.Errorf("%s: its top directory is missing from topDirectories", s.path)
		} else if rank(target) > rank(s.pkg) {
			t.Errorf("%s: %s may not import %s, which builds on it", s.path, s.pkg, target)
		}
	}
}

func TestBrokerImportsFollowLayers(t *testing.T) {
	for _, s := range sources(t) {
		if _, known := allowed[s.pkg]; !s.isTest && within(s.pkg, "broker") && !known && library(s.pkg) == "" {
			t.Errorf("%s: package %s is missing from the table of allowed imports", s.path, s.pkg)
		}
	}
	for s, target := range projectImports(t) {
		if within(s.pkg, "broker") && !brokerMayImport(s.pkg, target) {
			t.Errorf("%s: %s may not import %s", s.path, s.pkg, target)
		}
	}
}

func brokerMayImport(pkg, target string) bool {
	if dir := library(pkg); dir != "" {
		return within(target, dir) || within(target, libraries[dir]...)
	}
	implied := target == assertions || target == longTimers || target == privateProtocol ||
		target == links && slices.Contains(allowed[pkg], "broker/wire")
	return implied || slices.Contains(allowed[pkg], target)
}

func TestHarnessImportsOnlyLibrariesOfTheBroker(t *testing.T) {
	for s, target := range projectImports(t) {
		permitted := library(target) != "" || slices.Contains(harnessExceptions[s.pkg], target)
		if within(s.pkg, harness...) && within(target, "broker") && !permitted {
			t.Errorf("%s: the harness may not import %s", s.path, target)
		}
	}
}

func TestSimulatorDoesNotImportItsTools(t *testing.T) {
	for s, target := range projectImports(t) {
		if within(s.pkg, "sim") && !within(s.pkg, simulatorTools...) && within(target, simulatorTools...) {
			t.Errorf("%s: %s may not import %s, which builds on it", s.path, s.pkg, target)
		}
	}
}

// library returns the directory of libraries that has pkg, or "".
func library(pkg string) string {
	for dir := range libraries {
		if within(pkg, dir) {
			return dir
		}
	}
	return ""
}

// projectImports yields each source file that is not a test, once with each of the project's
// packages that it imports.
func projectImports(t *testing.T) iter.Seq2[source, string] {
	return func(yield func(source, string) bool) {
		for _, s := range sources(t) {
			for _, path := range s.imports() {
				if target, ours := strings.CutPrefix(path, "odradek/"); ours && !s.isTest && !yield(s, target) {
					return
				}
			}
		}
	}
}
