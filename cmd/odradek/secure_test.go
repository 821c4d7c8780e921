package main

import (
	"crypto/tls"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"odradek/broker/base/ports"
	"odradek/broker/secure/tlstest"
	"odradek/cmd/internal/cli/remote"
)

// startSecureCluster starts a secured cluster of one node, and returns its address and the
// directory of its clients' files.
func startSecureCluster(t *testing.T, settings ...string) (address, clients string) {
	t.Helper()
	dir, port := t.TempDir(), ports.Block(t)
	r := mustRun(t, "", append([]string{"cluster", "up", "--secure", "--nodes", "1", "--dir", dir, "--port", strconv.Itoa(port)}, settings...)...)
	t.Cleanup(func() { mustRun(t, "", "cluster", "down", "--dir", dir) })
	address = "127.0.0.1:" + strconv.Itoa(port)
	if r.lastLine() != "ready bootstrap="+address {
		t.Errorf("got %+v, want %q", r, "ready bootstrap="+address)
	}
	return address, filepath.Join(dir, "secure", "clients")
}

// TestUserCommands sets a user's password in every supported way, and authenticates with it.
func TestUserCommands(t *testing.T) {
	t.Parallel()
	_, clients := startSecureCluster(t)
	admin := filepath.Join(clients, "admin.properties")
	user := func(input string, arguments ...string) result {
		return odradek(t, input, append([]string{"user", "--command-config", admin}, arguments...)...)
	}
	file := func(content string) string {
		name := filepath.Join(t.TempDir(), "file")
		if err := os.WriteFile(name, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		return name
	}
	ofAdmin, err := os.ReadFile(admin)
	if err != nil {
		t.Fatal(err)
	}
	jaas := regexp.MustCompile(`(?m)^sasl.jaas.config=.*$`)
	as := func(mechanism, password string) string {
		text := jaas.ReplaceAllString(strings.Replace(string(ofAdmin), "SCRAM-SHA-512", mechanism, 1),
			fmt.Sprintf(`sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="ann" password="%s";`, password))
		return file(text)
	}
	for _, test := range []struct {
		input     string
		arguments []string
		password  string
	}{
		{"one\n", []string{"--user", "ann"}, "one"},
		{"", []string{"--user", "ann", "--password-file", file("zwei\r\nmore")}, "zwei"},
		{"", []string{"--user", "ann", "--add-config", "SCRAM-SHA-512=[iterations=4096,password=three]"}, "three"},
		{"", []string{"--from-config", as("SCRAM-SHA-512", "four")}, "four"},
	} {
		r := user(test.input, append(test.arguments, "--add")...)
		if r.code != 0 || r.stdout != "ann can authenticate with SCRAM-SHA-512.\n" {
			t.Fatalf("%v: got %+v, want exit code 0 and %q", test.arguments, r, "ann can authenticate with SCRAM-SHA-512.\n")
		}
		if warned := strings.Contains(r.stderr, "list of processes"); warned != (test.password == "three") {
			t.Errorf("%v: got stderr %q, want a warning only for --add-config", test.arguments, r.stderr)
		}
		mustRun(t, "", "topic", "--list", "--command-config", as("SCRAM-SHA-512", test.password))
	}
	if r := user("", "--list"); r.stdout != "admin: SCRAM-SHA-512 (8192 iterations)\nann: SCRAM-SHA-512 (8192 iterations)\n" {
		t.Errorf("got %+v, want %q", r, "admin: SCRAM-SHA-512 (8192 iterations)\nann: SCRAM-SHA-512 (8192 iterations)\n")
	}
	if r := user("", "--list", "--user", "ann", "--output", "json"); r.stdout != `[{"name":"ann","credentials":[{"mechanism":"SCRAM-SHA-512","iterations":8192}]}]`+"\n" {
		t.Errorf("got %+v, want %q", r, `[{"name":"ann","credentials":[{"mechanism":"SCRAM-SHA-512","iterations":8192}]}]`+"\n")
	}
	// The syntax of kafka-configs.
	configs := []string{"config", "--command-config", admin, "--alter", "--entity-type", "users", "--entity-name", "ann"}
	if r := mustRun(t, "", append(configs, "--add-config", "SCRAM-SHA-256=[iterations=4096,password=five],SCRAM-SHA-512=[password=five]")...); strings.Count(r.stdout, "ann can") != 2 {
		t.Errorf("got %+v, want two credentials set", r)
	}
	mustRun(t, "", "topic", "--list", "--command-config", as("SCRAM-SHA-256", "five"))
	mustRun(t, "", append(configs, "--delete-config", "SCRAM-SHA-256")...)
	if r := odradek(t, "", append(configs, "--add-config", "producer_byte_rate=1,SCRAM-SHA-256=[password=secret]")...); r.code != 2 || strings.Contains(r.stderr, "secret") {
		t.Errorf("with a quota: got %+v, want exit code 2 and no %q", r, "secret")
	}
	user("five\n", "--add", "--user", "ann", "--mechanism", "SCRAM-SHA-256")
	// Otherwise, the old password would remain valid.
	if r := user("six\n", "--add", "--user", "ann"); strings.Count(r.stdout, "\n") != 2 {
		t.Errorf("only one mechanism has the new password: %+v", r)
	}
	if r := user("", "--delete", "--user", "ann"); r.code != 0 || strings.Count(r.stdout, "no longer") != 2 {
		t.Errorf("--delete: got %+v, want two credentials deleted", r)
	}
	for want, arguments := range map[string][]string{
		"there is no user ann":             {"--delete", "--user", "ann"},
		"--user NAME is required":          {"--add"},
		"first line must contain the pass": {"--add", "--user", "ann"},
		"need --add":                       {"--list", "--password-file", "x"},
		"--mechanism must be SCRAM":        {"--add", "--user", "ann", "--mechanism", "PLAIN"},
		"between 4096 and 16384":           {"--add", "--user", "ann", "--iterations", "1"},
		"MECHANISM=[name":                  {"--add", "--user", "ann", "--add-config", "password=x"},
		"no such file":                     {"--add", "--user", "ann", "--password-file", filepath.Join(clients, "none")},
		"has no SCRAM user":                {"--add", "--from-config", file("security.protocol=PLAINTEXT")},
		"RESOURCE_NOT_FOUND":               {"--list", "--user", "nobody"},
		`must be text or json`:             {"--list", "--output", "xml"},
	} {
		if r := user("", arguments...); r.code != 2 || !strings.Contains(r.stderr, want) {
			t.Errorf("%v: %+v, want %s", arguments, r, want)
		}
	}
}

// Each common mistake in a client configuration yields an error with its cause and its fix.
func TestClientMisconfigurationIsExplained(t *testing.T) {
	address, clients := startSecureCluster(t)
	admin, err := os.ReadFile(filepath.Join(clients, "admin.properties"))
	if err != nil {
		t.Fatal(err)
	}
	open := startServer(t, "--data", t.TempDir(), "--listen", "127.0.0.1:0")
	defer open.stop(t)
	ca := tlstest.New(t)
	expired, elsewhere := serveCertificate(t, ca.Issue("old", -time.Minute, "127.0.0.1")), serveCertificate(t, ca.Issue("node", time.Hour, "kafka-1"))
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "ca.pem"), []byte(ca.PEM()), 0o600); err != nil {
		t.Fatal(err)
	}
	trusting := "security.protocol=SSL\nssl.truststore.location=ca.pem\n" // relative to the properties file
	changed := func(old, new string) string {
		if !strings.Contains(string(admin), old) {
			t.Fatalf("there is no %s in\n%s", old, admin)
		}
		return strings.Replace(string(admin), old, new, 1)
	}
	for name, test := range map[string]struct {
		config, at string
		want       []string // empty if the command succeeds
	}{
		"nothing wrong":       {config: string(admin)},
		"Windows' line ends":  {config: strings.ReplaceAll(string(admin), "\n", "\r\n")},
		"a misspelt key":      {config: string(admin) + "clientt.id=x\n", want: []string{"clientt.id (is client.id meant?)"}},
		"no configuration":    {at: address, want: []string{address, "not PLAINTEXT", "--command-config", "SASL_SSL"}},
		"a wrong password":    {config: changed(`password="`, `password="x`), want: []string{address, "rejected user admin", "wrong name or password", "sasl.jaas.config"}},
		"another authority":   {config: trusting, at: address, want: []string{address, "CA that is not trusted", "ssl.truststore.location"}},
		"another mechanism":   {config: strings.NewReplacer("=SCRAM-SHA-512", "=PLAIN", "scram.Scram", "plain.Plain").Replace(string(admin)), want: []string{"does not offer PLAIN", "sasl.mechanism"}},
		"no password":         {config: changed("SASL_SSL", "SSL"), want: []string{"not SSL", "SASL_SSL"}},
		"no encryption":       {config: changed("SASL_SSL", "SASL_PLAINTEXT"), want: []string{"not SASL_PLAINTEXT", "SASL_SSL"}},
		"an open listener":    {config: string(admin), at: open.address, want: []string{"not SASL_SSL", "PLAINTEXT"}},
		"a needless password": {config: changed("SASL_SSL", "SASL_PLAINTEXT"), at: open.address, want: []string{"does not use SASL"}},
		"an expired node":     {config: trusting, at: expired, want: []string{expired, "is valid from", "renew it"}},
		"another host":        {config: trusting, at: elsewhere, want: []string{"127.0.0.1", "connect to a name that the certificate"}},
		"a missing store":     {config: "security.protocol=SSL\nssl.truststore.location=none.pem\n", want: []string{"ssl.truststore.location", "none.pem", "no such file"}},
	} {
		t.Run(name, func(t *testing.T) {
			arguments := []string{"topic", "--list", "--wait", "1m"}
			if test.config != "" {
				file := filepath.Join(dir, strings.ReplaceAll(name, " ", "-")+".properties")
				if err := os.WriteFile(file, []byte(test.config), 0o600); err != nil {
					t.Fatal(err)
				}
				arguments = append(arguments, "--command-config", file)
			}
			if test.at != "" {
				arguments = append(arguments, "--bootstrap-server", test.at)
			}
			r := odradek(t, "", arguments...)
			if works := len(test.want) == 0 || name == "a misspelt key"; works != (r.code == 0) {
				t.Errorf("got exit code %d and stderr %q, want success: %t", r.code, r.stderr, works)
			}
			for _, words := range test.want {
				if !strings.Contains(r.stderr, words) {
					t.Errorf("%q lacks %q", r.stderr, words)
				}
			}
		})
	}
	t.Setenv(remote.ConfigVariable, filepath.Join(clients, "admin.properties"))
	if r := odradek(t, "", "topic", "--list", "--bootstrap-server", open.address); r.code != 2 || !strings.Contains(r.stderr, "disable it with --command-config ''") {
		t.Errorf("the default at an open listener: got %+v, want exit code 2 and %q", r, "disable it with --command-config ''")
	}
	mustRun(t, "", "topic", "--list", "--bootstrap-server", open.address, "--command-config", "")
	if r := odradek(t, "", "topic", "--list", "--command-config", "nowhere"); r.code != 2 || !strings.Contains(r.stderr, "--command-config") || !strings.Contains(r.stderr, "nowhere: no such file") {
		t.Errorf("a missing file gave %+v, want exit code 2 and an error that names the flag and the file", r)
	}
}

// serveCertificate starts a server that only performs TLS handshakes, and returns its address.
func serveCertificate(t *testing.T, identity tlstest.Identity) string {
	t.Helper()
	l, err := tls.Listen("tcp", "127.0.0.1:0", &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{identity.Certificate.Raw}, PrivateKey: identity.Key}}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			go func() {
				defer conn.Close()
				_ = conn.(*tls.Conn).Handshake() // Only the client's error matters.
			}()
		}
	}()
	return l.Addr().String()
}

// The tutorial in docs/security.md runs in a shell and prints the documented output.
func TestSecurityTutorialWorks(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile(docs + "/security.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(page), "\n## Quick start\n")
	section, _, _ = strings.Cut(section, "\n## ")
	_, output, _ := strings.Cut(section, "```text\n")
	output, _, _ = strings.Cut(output, "```")
	var script []string
	for line := range strings.SplitSeq(section, "\n") {
		if command, ok := strings.CutPrefix(line, "    "); ok {
			script = append(script, command)
		}
	}
	if len(script) < 8 || output == "" {
		t.Fatalf("found %d commands and the output %q", len(script), output)
	}
	dir, bin := t.TempDir(), t.TempDir()
	if err := os.Symlink(os.Args[0], filepath.Join(bin, "odradek")); err != nil {
		t.Fatal(err)
	}
	text := strings.NewReplacer("/tmp/secured", dir, "cluster up", fmt.Sprintf("cluster up --port %d", ports.Block(t))).Replace(strings.Join(script, "\n"))
	if _, err := exec.LookPath("kcat"); err != nil {
		text = regexp.MustCompile(`(?m)^kcat -F (\S+)\.conf .*$`).ReplaceAllString(text, "odradek consume --command-config $1.properties --topic greetings --from-beginning --max-messages 1")
	}
	t.Cleanup(func() { odradek(t, "", "cluster", "down", "--dir", dir) })
	shell := exec.Command("bash", "-euo", "pipefail", "-c", text)
	shell.Env = append(os.Environ(), "PATH="+bin+string(os.PathListSeparator)+os.Getenv("PATH"))
	said, err := shell.CombinedOutput()
	if err != nil || !strings.Contains(string(said), "\n"+output) {
		t.Errorf("%v, want %q in:\n%s", err, output, said)
	}
}

func TestRotateReplacesThePasswordOfEveryMechanism(t *testing.T) {
	t.Parallel()
	_, clients := startSecureCluster(t)
	dir, admin := filepath.Dir(clients), filepath.Join(clients, "admin.properties")
	content, err := os.ReadFile(admin)
	if err != nil {
		t.Fatal(err)
	}
	old := []string{writeTemp(t, string(content)), writeTemp(t, strings.Replace(string(content), "SCRAM-SHA-512", "SCRAM-SHA-256", 1))}
	mustRun(t, "", "user", "add", "--from-config", old[1], "--command-config", admin)
	if r := odradek(t, "", "user", "rotate", "ann", "--dir", dir, "--command-config", admin); r.code == 0 || !strings.Contains(r.stderr, "has no files") {
		t.Errorf("a user without files: got %+v, want an error", r)
	}
	mustRun(t, "", "user", "rotate", "admin", "--dir", dir, "--command-config", admin)
	mustRun(t, "", "topic", "list", "--command-config", admin)
	for _, file := range old {
		mustRun(t, "", "topic", "list", "--command-config", file) // for 10 more minutes
	}
	if r := odradek(t, "", "user", "delete", "admin", "--command-config", admin); r.code == 0 || !strings.Contains(r.stderr, "another administrator") {
		t.Errorf("deleting the command's own user: got %+v, want an error", r)
	}
}
