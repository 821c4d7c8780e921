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
		// Only commands call textfile.Open, and only tests lease ports.
		if !inGuest(s) || within(s.pkg, "broker/env", "broker/base/textfile", "broker/base/ports") {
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
	"net/http", "github.com/golang-jwt/jwt", "github.com/MicahParks/jwkset", "github.com/coreos/go-oidc", "golang.org/x/oauth2",
	"github.com/prometheus", "odradek/internal/node/web", "odradek/internal/registry", "odradek/internal/console", "github.com/minio",
}

// nativeBroker lists the broker's packages that are used only outside simulations.
var nativeBroker = []string{
	"broker/secure/tlsnet", "broker/secure/oauth", "broker/secure/tlstest", "broker/metrics/exporter",
	"broker/base/authority", "broker/base/certchain", "broker/base/junit", "broker/base/yamlfile",
	"broker/tier/store/amazon", "broker/tier/store/dirstore", "broker/tier/store/open", "broker/tier/store/s3store",
}

// inGuest reports whether a file is part of the broker or of the clients that run in a simulation.
func inGuest(s source) bool {
	return !s.isTest && within(s.pkg, "broker", "cmd/guest", "chaos/workload", "chaos/migrate") && !within(s.pkg, nativeBroker...)
}

// Guest code receives encryption and similar features through broker.Options, or runs without them.
func TestGuestCodeImportsNoNativePackages(t *testing.T) {
	for _, s := range sources(t) {
		if !inGuest(s) {
			continue
		}
		for _, path := range s.imports() {
			if within(path, nativeOnly...) || within(strings.TrimPrefix(path, "odradek/"), nativeBroker...) {
				t.Errorf("%s imports %s, which must not be linked into a simulation", s.path, path)
			}
		}
	}
}
