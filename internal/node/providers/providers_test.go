package providers

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"odradek/broker/config"
)

// declarations have the names that Strimzi generates, including a provider that cannot be used.
const declarations = `
config.providers=strimzienv, strimzisecrets,strimzifile,strimzidir,vault,open
config.providers.strimzienv.class=` + envClass + `
config.providers.strimzienv.param.allowlist.pattern=APP_.*|OTHER
config.providers.strimzisecrets.class=io.strimzi.kafka.KubernetesSecretConfigProvider
config.providers.strimzifile.class=` + fileClass + `
config.providers.strimzifile.param.allowed.paths=ROOT/in
config.providers.strimzidir.class=` + directoryClass + `
config.providers.strimzidir.param.allowed.paths=ROOT/in
config.providers.vault.class=com.example.Vault
config.providers.open.class=` + fileClass + "\n"

func setUp(t *testing.T) (root string) {
	t.Helper()
	root = filepath.ToSlash(t.TempDir())
	for name, content := range map[string]string{
		"in/users":       "\ufeffann=old\r\nann = hunter1\r\na\\:b=hunter2\r\n",
		"in/..data/line": "hunter3\r\n",
		"in/utf16":       "\xff\xfeh\x00i\x00",
		"in/pem":         "first\nsecond\n",
		"in/large":       strings.Repeat("x", fileBytesMax+1),
		"inner/users":    "ann=hunter4",
	} {
		name = filepath.Join(root, name)
		if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(name, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for link, target := range map[string]string{"in/line": "..data/line", "in/link": "../inner"} {
		if err := os.Symlink(target, filepath.Join(root, link)); err != nil {
			t.Skip("no symbolic links:", err)
		}
	}
	t.Setenv("APP_PASSWORD", "hunter5")
	t.Setenv("APP_NESTED", "${strimzienv:APP_PASSWORD}")
	t.Setenv("OTHER_PASSWORD", "hunter6")
	return root
}

// load resolves a secret twice, as the server does, and returns its value in a node's configuration.
func load(t *testing.T, root, lines, value string) (secret string, warnings []string, err error) {
	t.Helper()
	properties, err := config.ParseProperties(strings.ReplaceAll(declarations+lines+"\ndelegation.token.secret.key="+value, "ROOT", root))
	if err != nil {
		t.Fatal(err)
	}
	properties, _ = Resolve(properties)
	properties, warnings = Resolve(properties)
	static, _, err := config.Load(properties)
	if err != nil {
		return "", warnings, err
	}
	return static.Node().Tokens.Secret, warnings, nil
}

func TestPlaceholdersAreResolved(t *testing.T) {
	root := setUp(t)
	for value, want := range map[string]string{
		"${strimzienv:APP_PASSWORD}":                                 "hunter5",
		"${strimzienv::APP_PASSWORD}":                                "hunter5",
		"${strimzienv:APP_NESTED}":                                   "${strimzienv:APP_PASSWORD}",
		"${strimzifile:ROOT/in/users:ann}":                           "hunter1",
		"${strimzifile:ROOT/in/users:a:b}":                           "hunter2",
		"${open:ROOT/inner/users:ann}":                               "hunter4",
		"<${strimzidir:ROOT/in:line}$${strimzidir:ROOT/in:utf16}>":   "<hunter3$hi>",
		"${strimzidir:ROOT/in:pem}${strimzidir:ROOT/in/../in:line}.": "first\nsecond\nhunter3.",
	} {
		if got, _, err := load(t, root, "", value); got != want || err != nil {
			t.Errorf("%s: got %q and error %v, want %q", value, got, err, want)
		}
	}
}

func TestUnresolvedSecretsAreErrors(t *testing.T) {
	root := setUp(t)
	for value, want := range map[string]string{
		"${strimzienv:APP_MISSING}":                    "APP_MISSING is not set",
		"${strimzienv:OTHER_PASSWORD}":                 "does not match param.allowlist.pattern",
		"${strimzienv:APP_MISSING:-hunter7}":           "has no path or default",
		"${strimzienv:APP_PASSWORD}${hunter8:hunter9}": "not listed in config.providers",
		"${strimzienv:APP_PASSWORD}${hunter8}":         "without a provider",
		"${strimzifile:ROOT/in/users:bob}":             "has no key bob",
		"${strimzifile:ann}":                           "has no path",
		"${strimzifile:ROOT/in/missing:ann}":           "missing",
		"${strimzifile:ROOT/inner/users:ann}":          "outside param.allowed.paths",
		"${strimzifile:ROOT/in/../inner/users:ann}":    "outside param.allowed.paths",
		"${strimzifile:ROOT/in/link/users:ann}":        "outside param.allowed.paths",
		"${strimzidir:ROOT/in/link:users}":             "outside param.allowed.paths",
		"${strimzidir:ROOT/in:../inner/users}":         "not the name of a file",
		"${strimzidir:ROOT/in:large}":                  "larger than",
		"${strimzisecrets:kafka/cluster-ca:*.crt}":     "mount the resource as a volume",
		"${vault:secret/kafka:key}":                    supported,
	} {
		_, warnings, err := load(t, root, "", value)
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(fmt.Sprint(err, warnings), "hunter") {
			t.Errorf("%s: got error %v and warnings %q, want %q and no secret", value, err, warnings, want)
		}
	}
}

func TestInvalidDeclarationsAreReported(t *testing.T) {
	root := setUp(t)
	for line, want := range map[string]string{
		"config.providers.open.param.allowed.paths=relative":                                                "not an absolute path",
		"config.providers.open.param.allowed.paths=ROOT/absent":                                             "absent",
		"config.providers.open.class=":                                                                      "class is not set",
		"config.providers.open.class=" + envClass + "\nconfig.providers.open.param.allowlist.pattern=(?!x)": "RE2",
	} {
		_, warnings, err := load(t, root, line, "${open:ROOT/in/users:ann}")
		if !strings.Contains(fmt.Sprint(err), want) || !strings.Contains(fmt.Sprint(warnings), want) {
			t.Errorf("%s: got error %v and warnings %q, want %q in both", line, err, warnings, want)
		}
	}
	const typo = "config.providers.open.param.allowed.path"
	if _, warnings, err := load(t, root, typo+"=/", "x"); err != nil || !strings.Contains(fmt.Sprint(warnings), typo+" has no effect") {
		t.Errorf("got error %v and warnings %q, want a warning about %s", err, warnings, typo)
	}
}
