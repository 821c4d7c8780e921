package setup

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"odradek/broker/base/authority"
	"odradek/broker/config"
)

var ports = Ports{9092, 9091, 9093}

// write opens the cluster in a directory, adds nodes and users, and writes its files.
func write(t *testing.T, dir string, hosts []string, users ...string) *Cluster {
	t.Helper()
	c, err := Open(dir)
	for _, host := range hosts {
		if err == nil {
			err = c.AddNode(strings.Split(host, ","), ports)
		}
	}
	for _, user := range users {
		if err == nil {
			err = c.AddUser(user)
		}
	}
	if err == nil {
		_, err = c.Write()
	}
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func read(t *testing.T, path ...string) string {
	t.Helper()
	content, err := os.ReadFile(filepath.Join(path...))
	if err != nil {
		t.Fatal(err)
	}
	return string(content)
}

func properties(t *testing.T, text string) []config.Property {
	t.Helper()
	all, err := config.ParseProperties(text)
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// TestFilesAreValidAndPrivate checks that the node and client configurations load without warnings,
// and that only their owner can read them.
func TestFilesAreValidAndPrivate(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "secrets")
	c := write(t, dir, []string{"kafka-1,10.0.0.1", "kafka-2", "kafka-3"}, "ann")
	for id, name := range map[int32]string{1: "kafka-1", 2: "kafka-2", 3: "kafka-3"} {
		text := read(t, c.NodeFile(c.Nodes[id-1]))
		static, warnings, err := config.Load(append(properties(t, text), config.Property{Key: "log.dirs", Value: "/d"}))
		if err != nil || len(warnings) > 0 {
			t.Fatalf("loading the configuration returned error %v and warnings %q, want neither:\n%s", err, warnings, text)
		}
		n := static.Node()
		if n.ID != id || n.Controller == nil || len(n.Voters) != 3 || n.InterBroker != "NODES" || n.Listeners[0].AdvertisedAddress() != name+":9092" || !n.Listeners[0].AnyHost() {
			t.Errorf("node %d: got %+v, want one of three voters that advertises its own name", id, n)
		}
		if n.Listeners[0].Protocol != config.SASLSSL || n.Listeners[1].TLS.ClientAuth != "required" || n.Controller.TLS.ClientAuth != "required" {
			t.Errorf("node %d does not require authentication on all listeners", id)
		}
		if users := static.InitialUsers(); len(users) != 2 || users[0].Name != Administrator || users[1].Name != "ann" {
			t.Errorf("got the initial users %v, want admin and ann", users)
		}
	}
	client, warnings, err := config.LoadClient(properties(t, read(t, c.ClientFile("ann", "properties"))))
	if err != nil || len(warnings) > 0 {
		t.Fatalf("loading the client configuration returned error %v and warnings %v, want neither", err, warnings)
	}
	if client.Login.User != "ann" || len(client.Login.Password) < 20 || len(client.Servers) != 3 || client.TLS.TruststoreCertificates+"\n" != read(t, dir, "ca.pem") {
		t.Errorf("got the client configuration %+v, want ann with a long password, three servers and the CA", client)
	}
	if _, err := parser.ParseFile(token.NewFileSet(), c.ClientFile("ann", "go"), nil, 0); err != nil {
		t.Error(err)
	}
	if text := read(t, c.ClientFile("ann", "conf")); !strings.Contains(text, "sasl.password="+client.Login.Password) || !strings.Contains(text, c.AuthorityFile()) {
		t.Errorf("got the librdkafka configuration\n%s\nwant the password and the CA file", text)
	}
	err = filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := entry.Info()
		if err == nil && info.Mode().Perm()&0o077 != 0 {
			t.Errorf("%s has mode %v, want access for its owner only", path, info.Mode())
		}
		return err
	})
	if err != nil {
		t.Error(err)
	}
}

// TestSecondRunRenewsAndExtends checks that a second run adds nodes and users and renews
// certificates, but keeps the CA, the passwords and the voters.
func TestSecondRunRenewsAndExtends(t *testing.T) {
	dir := t.TempDir()
	write(t, dir, []string{"kafka-1"})
	ca, certificate, admin := read(t, dir, "ca.pem"), read(t, dir, "node-1", "node.pem"), read(t, dir, "clients", "admin.conf")
	c := write(t, dir, []string{"kafka-1,10.0.0.1", "kafka-2"}, "ann", "admin")
	if read(t, dir, "ca.pem") != ca || read(t, dir, "node-1", "node.pem") == certificate {
		t.Error("want the same CA and a new node certificate after the second run")
	}
	if now := read(t, dir, "clients", "admin.conf"); now != strings.Replace(admin, "kafka-1:9092", "kafka-1:9092,kafka-2:9092", 1) {
		t.Errorf("admin.conf changed to\n%s\nwant only the new server added", now)
	}
	if len(c.Nodes) != 2 || len(c.Nodes[0].Names) != 2 || c.Voters() != "1@kafka-1:9093" || len(c.Users) != 2 {
		t.Errorf("got %+v, want two nodes, two names for node 1, one voter and two users", c)
	}
	static, _, err := config.Load(append(properties(t, read(t, dir, "node-2", "server.properties")), config.Property{Key: "log.dirs", Value: "/d"}))
	if err != nil {
		t.Fatal(err)
	}
	if n := static.Node(); n.Controller == nil || len(n.Voters) > 0 || !slices.Equal(n.Bootstrap, []string{"kafka-1:9093"}) || len(static.InitialUsers()) > 0 {
		t.Errorf("node 2 is not a controller that joins the quorum of node 1: %+v", n)
	}
}

func TestWildcardCoversNodesThatAreAddedLater(t *testing.T) {
	dir := t.TempDir()
	write(t, dir, []string{"kafka.test,*.nodes.test"})
	content := []byte(read(t, dir, "node-1", "node.pem"))
	pair, err := tls.X509KeyPair(content, content)
	if err != nil {
		t.Fatal(err)
	}
	for host, want := range map[string]bool{"kafka.test": true, "kafka-7.nodes.test": true, "other.test": false} {
		if err := pair.Leaf.VerifyHostname(host); (err == nil) != want {
			t.Errorf("verifying %s returned %v, want it to be valid: %t", host, err, want)
		}
	}
}

func TestInvalidInputIsRejected(t *testing.T) {
	dir := t.TempDir()
	c := write(t, dir, []string{"kafka-1"})
	for want, err := range map[string]error{
		"without a port":              c.AddNode([]string{"kafka-2:9092"}, ports),
		`host ""`:                     c.AddNode([]string{"kafka-2", ""}, ports),
		"put the wildcard after it":   c.AddNode([]string{"*.example.org"}, ports),
		`host "a.*.org"`:              c.AddNode([]string{"kafka-2", "a.*.org"}, ports),
		`host "*"`:                    c.AddNode([]string{"kafka-2", "*"}, ports),
		"cannot mix loopback":         c.AddNode([]string{"localhost"}, ports),
		`user "a b" must start`:       c.AddUser("a b"),
		`user "../a"`:                 c.AddUser("../a"),
		"user \"a,password=x]\" must": c.AddUser("a,password=x]"),
	} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got error %v, want one with %q", err, want)
		}
	}
	key := read(t, dir, "ca.key")
	if err := os.Remove(filepath.Join(dir, "ca.key")); err != nil {
		t.Fatal(err)
	}
	before := read(t, dir, "node-1", "node.pem")
	if _, err := c.Write(); err == nil || !strings.Contains(err.Error(), "restore it") {
		t.Errorf("without the CA key: got error %v, want advice to restore it", err)
	}
	if err := os.WriteFile(filepath.Join(dir, "ca.key"), bytes.ToLower([]byte(key)), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := c.Write(); err == nil || !strings.Contains(err.Error(), "ca.key") {
		t.Errorf("with a corrupt CA key: got error %v, want one that names ca.key", err)
	}
	if read(t, dir, "node-1", "node.pem") != before {
		t.Error("a failed run changed files")
	}
}

func TestExistingCASignsNodeCertificates(t *testing.T) {
	dir := t.TempDir()
	own, err := authority.New("corporate", time.Now().AddDate(0, 1, 0))
	if err != nil {
		t.Fatal(err)
	}
	for name, content := range map[string]string{"ca.pem": own.CertificatePEM(), "ca.key": own.KeyPEM()} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write(t, dir, []string{"kafka-1"})
	_, afterKey := pem.Decode([]byte(read(t, dir, "node-1", "node.pem")))
	block, _ := pem.Decode(afterKey)
	certificate, err := x509.ParseCertificate(block.Bytes)
	if err != nil || certificate.CheckSignatureFrom(own.Certificate) != nil || certificate.NotAfter.After(own.Certificate.NotAfter) {
		t.Errorf("got issuer %v, expiry %v and error %v, want a certificate from the existing CA that does not outlive it", certificate.Issuer, certificate.NotAfter, err)
	}
}

func TestNodeCertificateIncludesIntermediateCAs(t *testing.T) {
	until := time.Now().Add(time.Hour)
	chain := []*authority.Authority{nil}
	for _, name := range []string{"root", "upper", "lower"} {
		next, err := chain[len(chain)-1].Under(name, until)
		if err != nil {
			t.Fatal(err)
		}
		chain = append(chain, next)
	}
	root, upper, lower := chain[1], chain[2], chain[3]
	dir := t.TempDir()
	for name, content := range map[string]string{
		"ca.pem": "\ufeff" + root.CertificatePEM() + upper.CertificatePEM() + lower.CertificatePEM(), "ca.key": lower.KeyPEM(),
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write(t, dir, []string{"a"})
	if got := read(t, dir, "node-1", "node.pem"); !strings.HasSuffix(got, lower.CertificatePEM()+upper.CertificatePEM()) {
		t.Errorf("node.pem has %d certificates, want the node's and both intermediates", strings.Count(got, "BEGIN CERTIFICATE"))
	}
	// The root also signs for others, who must not be able to act as nodes.
	if got := read(t, dir, "node-1", "ca.pem"); got != lower.CertificatePEM() {
		t.Errorf("the node trusts %s, want only the issuing authority", got)
	}
}
