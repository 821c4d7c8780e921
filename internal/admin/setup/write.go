package setup

import (
	"bytes"
	"crypto/rand"
	"crypto/x509/pkix"
	"embed"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"text/template"
	"time"

	"odradek/broker/base/authority"
	"odradek/broker/base/textfile"
)

// Validity periods of certificates.
const (
	authorityYears = 10
	nodeYears      = 1
)

// nodeCommonName is the common name in every node's certificate, so that rules for nodes also apply
// to nodes that are added later.
const nodeCommonName = "node"

//go:embed templates
var templateFiles embed.FS

var templates = template.Must(template.New("").Funcs(template.FuncMap{
	// escaped formats PEM text as a single value in a properties file.
	"escaped": func(pem string) string { return strings.ReplaceAll(strings.TrimSpace(pem), "\n", "\\n\\\n") },
}).ParseFS(templateFiles, "templates/*.tmpl"))

// templateData is the input of the templates.
type templateData struct {
	*Cluster
	Node      *Node
	User      *User
	Authority string // the CA certificate, in PEM
	// AuthorityFile is the path of the CA certificate.
	AuthorityFile            string
	Mechanism, Administrator string
	NodeName                 string
}

// Write issues new certificates for the nodes and writes all files, readable only by their owner.
// It returns the certificates' expiry time. The CA is created if there is none, and is never
// replaced.
func (c *Cluster) Write() (until time.Time, err error) {
	if err := os.MkdirAll(c.dir, 0o700); err != nil {
		return until, err
	}
	a, err := c.authority()
	if err != nil {
		return until, err
	}
	until = time.Now().AddDate(nodeYears, 0, 0)
	if a.Certificate.NotAfter.Before(until) {
		until = a.Certificate.NotAfter
	}
	if time.Now().After(until) {
		return until, fmt.Errorf("%s expired at %s: use a new directory", c.AuthorityFile(), until.Format(time.RFC3339))
	}
	p := c.templateData(a.CertificatePEM())
	// Write the state first, or a failure could lose the passwords of new users.
	err = c.writeState()
	for _, node := range c.Nodes {
		p.Node = node
		identity, issueErr := a.Issue(pkix.Name{CommonName: nodeCommonName}, until, node.Names...)
		if err = errors.Join(err, issueErr); err != nil {
			return until, err
		}
		dir := node.dir()
		err = errors.Join(
			c.write([]byte(identity.KeyPEM()+identity.CertificatePEM()+a.IntermediatesPEM()), dir, "node.pem"),
			c.write([]byte(p.Authority), dir, "ca.pem"),
			c.writeNodeFile(p),
		)
	}
	for _, user := range c.Users {
		p.User = user
		for _, kind := range clientKinds {
			err = errors.Join(err, c.writeClientFile(p, kind))
		}
	}
	return until, err
}

// AuthorityFile returns the path of the CA certificate.
func (c *Cluster) AuthorityFile() string { return c.path("ca.pem") }

// NodeFile returns the path of a node's configuration.
func (c *Cluster) NodeFile(n *Node) string { return c.path(n.dir(), "server.properties") }

func (n *Node) dir() string { return "node-" + strconv.Itoa(n.ID) }

// ClientFile returns the path of a user's client configuration. extension is "properties" for
// Kafka's tools and odradek, "conf" for librdkafka, or "go" for franz-go.
func (c *Cluster) ClientFile(user, extension string) string {
	return c.path("clients", user+"."+extension)
}

// authority loads the cluster's CA. It creates a CA only if the cluster is new and its directory
// has neither a CA certificate nor a CA key.
func (c *Cluster) authority() (*authority.Authority, error) {
	keyFile := c.path("ca.key")
	certificate, err := readText(c.AuthorityFile())
	key, keyErr := readText(keyFile)
	switch {
	case errors.Is(err, fs.ErrNotExist) && errors.Is(keyErr, fs.ErrNotExist) && c.isNew:
		a, err := authority.New("odradek authority "+rand.Text()[:8], time.Now().AddDate(authorityYears, 0, 0))
		if err != nil {
			return nil, err
		}
		return a, errors.Join(c.write([]byte(a.KeyPEM()), "ca.key"), c.write([]byte(a.CertificatePEM()), "ca.pem"))
	case errors.Is(keyErr, fs.ErrNotExist):
		return nil, fmt.Errorf("%w: this key is needed to sign certificates; if you moved it to a safe place, restore it for this command", keyErr)
	case err != nil || keyErr != nil:
		return nil, errors.Join(err, keyErr)
	}
	a, err := authority.Open(certificate, key)
	if err != nil {
		return nil, fmt.Errorf("%s with %s: %w", c.AuthorityFile(), keyFile, err)
	}
	return a, nil
}

// readText reads a file that may have a byte-order mark or be in UTF-16.
func readText(name string) ([]byte, error) {
	content, err := os.ReadFile(name)
	if err != nil {
		return nil, err
	}
	if content, err = textfile.Decode(content); err != nil {
		return nil, fmt.Errorf("%s must be PEM: %w", name, err)
	}
	return content, nil
}

// templateData returns the input that all templates share. authority is the CA certificate, in PEM.
func (c *Cluster) templateData(authority string) templateData {
	return templateData{
		Cluster: c, Authority: authority, AuthorityFile: c.AuthorityFile(), Mechanism: Mechanism, Administrator: Administrator, NodeName: nodeCommonName,
	}
}

func render(p templateData, name string) ([]byte, error) {
	var text bytes.Buffer
	err := templates.ExecuteTemplate(&text, name+".tmpl", p)
	return text.Bytes(), err
}

func (c *Cluster) writeState() error {
	state, err := c.encode()
	if err != nil {
		return err
	}
	return c.write(state, "secure.json")
}

func (c *Cluster) writeNodeFile(p templateData) error {
	content, err := render(p, "server.properties")
	if err != nil {
		return err
	}
	return c.write(content, p.Node.dir(), "server.properties")
}

// write replaces a file atomically, so that a node never reads a partial file. Only the owner can
// read it.
func (c *Cluster) write(content []byte, path ...string) error {
	name := c.path(path...)
	if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
		return err
	}
	next, err := os.CreateTemp(filepath.Dir(name), ".new-*") // with mode 0600
	if err != nil {
		return err
	}
	_, err = next.Write(content)
	if err = errors.Join(err, next.Sync(), next.Close()); err == nil {
		err = os.Rename(next.Name(), name)
	}
	if err != nil {
		return errors.Join(err, os.Remove(next.Name()))
	}
	return nil
}
