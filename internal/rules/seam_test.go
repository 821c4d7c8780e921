package rules

import (
	"go/ast"
	"strings"
	"testing"
)

// forbidden matches the standard library names that access the operating system. On wasip1,
// net.Listen even succeeds with an in-process fake, so a mistake would look like an unreachable
// broker.
var forbidden = map[string]func(name string) bool{
	"net": func(name string) bool {
		return strings.HasPrefix(name, "Listen") && name != "Listener" || strings.HasPrefix(name, "Dial")
	},
	"os": func(name string) bool {
		switch name {
		case "Open", "OpenFile", "Create", "CreateTemp", "ReadFile", "WriteFile", "Rename", "Remove", "RemoveAll", "Mkdir",
			"MkdirAll", "MkdirTemp", "ReadDir", "Stat", "Lstat", "Truncate", "Chmod", "Link", "Symlink", "Hostname", "Getpid":
			return true
		}
		return false
	},
}

// TestGuestCodeDoesIOOnlyThroughEnv checks all code that runs inside a guest, except broker/env.
func TestGuestCodeDoesIOOnlyThroughEnv(t *testing.T) {
	for _, s := range sources(t) {
		inGuest := within(s.pkg, "broker") || within(s.pkg, "cmd/guest") || within(s.pkg, "chaos/workload") || within(s.pkg, "chaos/migrate")
		if s.isTest || !inGuest || within(s.pkg, "broker/env") || isNative(s.pkg) {
			continue
		}
		ast.Inspect(s.ast, func(node ast.Node) bool {
			selector, ok := node.(*ast.SelectorExpr)
			if !ok {
				return true
			}
			pkg, ok := selector.X.(*ast.Ident)
			if !ok {
				return true
			}
			if bad := forbidden[pkg.Name]; bad != nil && bad(selector.Sel.Name) {
				t.Errorf("%s: %s.%s accesses the operating system directly; use broker/env", s.fileSet.Position(node.Pos()), pkg.Name, selector.Sel.Name)
			}
			return true
		})
	}
}

// nativeOnly lists packages that would make every simulation larger and slower.
var nativeOnly = []string{
	"crypto/tls", "crypto/x509", "github.com/pavlo-v-chernykh/keystore-go", "github.com/youmark/pkcs8", "software.sslmate.com/src/go-pkcs12",
	"net/http", "github.com/golang-jwt/jwt", "github.com/MicahParks/jwkset", "github.com/coreos/go-oidc", "golang.org/x/oauth2", "odradek/broker/secure/tlsnet", "odradek/broker/secure/oauth",
	"github.com/prometheus", "odradek/broker/metrics/exporter", "odradek/internal/node/web", "odradek/internal/registry", "odradek/internal/console",
	"github.com/minio", "odradek/internal/tier/store/open", "odradek/internal/tier/store/s3store", "odradek/internal/tier/store/dirstore",
}

// isNative reports whether a broker package is used only outside simulations.
func isNative(pkg string) bool {
	return pkg == "broker/secure/tlsnet" || pkg == "broker/secure/oauth" || pkg == "broker/secure/tlstest" || pkg == "broker/metrics/exporter"
}

// Guest code receives encryption and similar features through broker.Options, or runs without them.
func TestGuestCodeImportsNoNativePackages(t *testing.T) {
	for _, s := range sources(t) {
		inGuest := within(s.pkg, "broker") || within(s.pkg, "cmd/guest") || within(s.pkg, "chaos/workload") || within(s.pkg, "chaos/migrate")
		if s.isTest || !inGuest || isNative(s.pkg) {
			continue
		}
		for _, path := range s.imports() {
			for _, native := range nativeOnly {
				if within(path, native) {
					t.Errorf("%s imports %s, which must not be linked into a simulation", s.path, path)
				}
			}
		}
	}
}
