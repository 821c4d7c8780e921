package rules

import (
	"slices"
	"strings"
	"testing"
)

// allowed lists, for each broker package, the other broker packages that it may import. Every
// broker package must have an entry.
var allowed = map[string][]string{
	"broker/controller/internal/datadir":  {"broker/config", "broker/controller/decide", "broker/env", "broker/metadata"},
	"broker/controller/internal/raftnode": {"broker/env", "internal/base/broadcast", "internal/base/silence"},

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
	"broker/config":               {"broker/sasl", "internal/base/clamp", "internal/base/textfile"},
	"broker/metadata":             {"internal/base/persistent"},
	"broker/acl":                  {"internal/base/strset", "internal/base/persistent", "internal/protocol/kept", "broker/loggers", "broker/metadata"},
	"broker/wire":                 {"internal/base/silence", "broker/env", "broker/env/sometimes"},
	"broker/sasl":                 {"internal/base/strset"},
	"broker/secure":               {"broker/config", "broker/env", "broker/loggers", "broker/sasl", "broker/wire", "internal/base/logins"},
	"broker/secure/tlsnet":        {"internal/base/certchain", "broker/config", "broker/env", "broker/secure", "internal/base/textfile"},
	"broker/secure/tlstest":       {"internal/base/authority"},
	"broker/secure/oauth":         {"internal/base/strset", "broker/config", "broker/sasl", "broker/secure", "broker/secure/tlsnet", "internal/base/textfile"},
	"broker/metrics":              {},
	"broker/metrics/exporter":     {"broker/metrics"},
	"broker/server":               {"internal/base/strset", "broker/internal/budget", "broker/env", "broker/loggers", "broker/metrics", "broker/sasl", "broker/wire", "internal/base/logins", "internal/base/pause", "internal/base/unread", "internal/protocol/clientload"},
	"broker/server/hostile":       {},
	"broker/wire/genschema":       {},
	"broker/commitlog":            {"broker/config", "broker/env", "broker/env/buggify", "broker/record", "broker/env/sometimes", "internal/base/clamp"},
	"broker/commitlog/cleaner":    {"broker/commitlog", "broker/env/buggify", "broker/record"},
	"broker/controller":           {"internal/protocol/errorresponse", "broker/internal/history", "internal/base/silence", "internal/protocol/health", "internal/protocol/logreport", "internal/base/broadcast", "internal/base/pause", "broker/balance", "broker/controller/decide", "broker/controller/internal/datadir", "broker/controller/internal/raftnode", "broker/controller/raftstore", "broker/env", "broker/env/buggify", "broker/metadata", "broker/metrics", "broker/config", "broker/wire", "broker/env/sometimes"},
	"broker/controller/decide":    {"internal/base/clamp", "internal/protocol/changes", "internal/protocol/kept", "broker/internal/history", "internal/protocol/health", "internal/protocol/logreport", "internal/protocol/restored", "internal/protocol/topicname", "broker/acl", "broker/balance", "broker/config", "broker/metadata", "broker/sasl", "broker/env/sometimes"},
	"broker/controller/raftstore": {"broker/env", "broker/env/sometimes"},
	"broker/replica":              {"broker/loggers", "internal/protocol/kept", "broker/replica/internal/lifecycle", "internal/protocol/health", "internal/protocol/logreport", "broker/config", "broker/quota", "broker/env", "broker/env/room", "broker/env/buggify", "broker/commitlog", "broker/commitlog/cleaner", "broker/record", "broker/metadata", "broker/metrics", "broker/wire", "broker/env/sometimes", "internal/protocol/problem", "internal/base/pause", "internal/tier", "internal/tier/format"},
	"broker/coord":                {"broker/commitlog", "broker/metadata", "broker/record", "broker/replica", "broker/env/sometimes"},
	"broker/coord/golden":         {"broker/coord"},
	"broker/group":                {"broker/internal/budget", "internal/protocol/kept", "broker/config", "broker/coord", "broker/group/assign", "broker/group/streams", "broker/metadata", "broker/env/sometimes", "internal/base/multimap", "internal/base/pattern"},
	"broker/group/assign":         {"broker/metadata"},
	"broker/group/streams":        {"broker/group/assign"},
	"broker/quota":                {"broker/config", "broker/metadata"},
	"broker/lag":                  {"broker/env", "broker/metadata", "broker/replica", "broker/txn/courier", "broker/wire", "internal/protocol/backlog"},
	"broker/internal/budget":      {"internal/protocol/clientload"},
	"broker/internal/deadletter":  {"internal/protocol/kept", "broker/acl", "broker/commitlog", "broker/config", "broker/metadata", "broker/record", "broker/replica", "broker/share/state", "internal/protocol/topicname"},
	"broker/share":                {"broker/internal/deadletter", "internal/base/pause", "broker/config", "broker/metadata", "broker/share/state", "broker/env/sometimes", "internal/base/multimap"},
	"broker/share/state":          {"broker/internal/budget", "internal/protocol/kept", "broker/coord", "broker/metadata", "internal/base/multimap"},
	"broker/inspect":              {"internal/protocol/kept", "broker/commitlog", "broker/controller/raftstore", "broker/env", "broker/metadata", "broker/record", "broker/replica"},
	"broker/txn":                  {"broker/internal/budget", "broker/config", "broker/coord", "broker/env/sometimes"},
	"broker/txn/courier":          {"broker/env", "broker/metadata", "broker/wire"},
	"broker/txn/enlist":           {"broker/coord", "broker/env", "broker/env/buggify", "broker/metadata", "broker/txn", "broker/txn/courier", "broker/wire"},
	"broker/txn/markers":          {"broker/env", "broker/env/buggify", "broker/metadata", "broker/txn", "broker/txn/courier", "broker/wire", "broker/env/sometimes"},
	"broker/api":                  {"internal/protocol/errorresponse", "internal/base/strset", "broker/internal/budget", "internal/protocol/permission", "internal/protocol/changes", "internal/protocol/kept", "broker/internal/history", "broker/internal/deadletter", "broker/sasl", "broker/acl", "broker/commitlog", "broker/config", "broker/coord", "broker/env/buggify", "broker/group", "broker/group/assign", "broker/group/streams", "broker/loggers", "broker/metadata", "broker/metrics", "broker/quota", "broker/record", "broker/replica", "broker/server", "broker/share", "broker/share/state", "broker/txn", "broker/txn/enlist", "broker/wire", "broker/env/sometimes", "internal/protocol/backuprpc", "internal/protocol/clientload", "internal/protocol/finished", "internal/protocol/placed", "internal/protocol/problem", "internal/protocol/backlog", "internal/base/pause", "internal/tier", "internal/protocol/restored", "internal/protocol/tiersize", "internal/base/pattern", "internal/base/fair", "internal/protocol/paging", "internal/protocol/topicname"},
	"broker/api/vectors":          {},
	"broker/loggers":              {},
	"broker/brokertest":           {"internal/base/broadcast", "internal/base/ports", "broker", "broker/config", "broker/env", "broker/env/memenv", "broker/env/osenv", "broker/metadata", "broker/server", "broker/wire", "internal/tier/store", "internal/protocol/errorresponse"},
	"broker": {
		"broker/internal/budget", "broker/internal/vitals", "internal/base/names", "internal/base/strset", "internal/protocol/health",
		"broker/internal/history", "internal/protocol/kept", "internal/protocol/changes",
		"internal/protocol/logreport", "broker/internal/deadletter", "internal/protocol/errorresponse",
		"broker/acl", "broker/api", "broker/commitlog", "broker/commitlog/cleaner", "broker/config", "broker/controller", "broker/coord", "broker/env", "broker/env/room", "broker/group", "broker/lag", "broker/loggers", "broker/metadata", "broker/metrics",
		"broker/quota", "broker/record", "broker/replica", "broker/sasl", "broker/secure", "broker/server", "broker/share", "broker/share/state", "broker/txn", "broker/txn/enlist", "broker/txn/markers", "broker/wire", "internal/protocol/backlog", "internal/base/clamp", "internal/base/unread", "internal/protocol/problem",
		"internal/protocol/clientload", "internal/tier", "internal/tier/backup", "internal/tier/store",
	},

	"broker/replica/internal/lifecycle": {},
	"broker/internal/vitals":            {"broker/controller", "broker/env", "broker/env/room", "broker/metadata", "broker/wire", "internal/base/pause", "internal/protocol/health"},

	"broker/internal/history": {"broker/metadata", "internal/protocol/kept", "internal/base/pause", "internal/protocol/backuprpc", "internal/protocol/changes", "internal/protocol/problem"},
}

// Every broker package may import the package for assertions, and the nodes' client IDs.
const assertions, privateProtocol = "internal/base/invariant", "internal/protocol/private"

// Every broker package that may open connections with package wire may do so through links.
const links = "internal/protocol/link"

// Every broker package may import the list of long timers.
const longTimers = "internal/base/aging"

// The harness packages use the broker only through its protocol and its binary, and must not import
// it.
var harness = []string{"chaos", "linearizability", "sim", "bench", "reports"}

// harnessLayers lists what the simulator builds on, the simulator, and what builds on the simulator.
var harnessLayers = []string{"internal/harness", "sim", "internal/simtools"}

// harnessLayer returns the index of a package in harnessLayers, or -1.
func harnessLayer(pkg string) int {
	return slices.IndexFunc(harnessLayers, func(dir string) bool { return within(pkg, dir) })
}

func TestImportsFollowLayers(t *testing.T) {
	for _, s := range sources(t) {
		if s.isTest {
			continue
		}
		permitted, known := allowed[s.pkg]
		if within(s.pkg, "broker") && !known {
			t.Errorf("%s: package %s is missing from the table of allowed imports", s.path, s.pkg)
		}
		for _, path := range s.imports() {
			target, ours := strings.CutPrefix(path, "odradek/")
			if !ours {
				continue
			}
			switch {
			case within(s.pkg, "broker"):
				implied := target == assertions || target == longTimers || target == privateProtocol || target == links && contains(permitted, "broker/wire")
				if !contains(permitted, target) && !implied {
					t.Errorf("%s: %s may not import %s", s.path, s.pkg, target)
				}
			case harnessLayer(s.pkg) >= 0 && harnessLayer(target) > harnessLayer(s.pkg):
				t.Errorf("%s: %s may not import %s, which builds on it", s.path, s.pkg, target)
			case within(s.pkg, "sim/app") && within(target, "broker/env"):
				// sim/app runs inside a guest, like cmd/guest
			case within(target, "broker") && isHarness(s.pkg):
				t.Errorf("%s: the harness may not import the broker (%s)", s.path, target)
			}
		}
	}
}

func contains(list []string, item string) bool {
	for _, each := range list {
		if each == item {
			return true
		}
	}
	return false
}

func isHarness(pkg string) bool {
	for _, dir := range harness {
		if within(pkg, dir) {
			return true
		}
	}
	return false
}
