package setup

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"regexp"
	"slices"

	"odradek/broker/base/textfile"
)

// passwordPatterns matches the text that holds the password in each kind of client file.
var passwordPatterns = map[string]*regexp.Regexp{
	"properties": regexp.MustCompile(`(?m)^[ \t]*sasl\.jaas\.config\b(?:.*\\\r?\n)*[^\r\n]*`),
	"conf":       regexp.MustCompile(`(?m)^[ \t]*sasl\.password\b[^\r\n]*`),
	"go":         regexp.MustCompile(`\bPass:\s*"(?:[^"\\\n]|\\.)*"`),
}

// clientKinds lists the extensions of a user's files.
var clientKinds = []string{"properties", "conf", "go"}

// copyPassword returns the client file into with the password of the client file from. It returns nil
// if either has none.
func copyPassword(kind string, from, into []byte) []byte {
	found := passwordPatterns[kind].FindAll(from, -1)
	if found == nil || !passwordPatterns[kind].Match(into) {
		return nil
	}
	return passwordPatterns[kind].ReplaceAllLiteral(into, found[len(found)-1]) // the last setting applies
}

// readClientFile returns one of a user's files, and what its template generates.
func (c *Cluster) readClientFile(p templateData, kind string) (existing, generated []byte, err error) {
	if generated, err = render(p, "client."+kind); err != nil {
		return nil, nil, err
	}
	name := c.ClientFile(p.User.Name, kind)
	if existing, err = os.ReadFile(name); err != nil {
		return nil, generated, err
	}
	if existing, err = textfile.Decode(existing); err != nil {
		return nil, nil, fmt.Errorf("%s: %w", name, err)
	}
	return existing, generated, nil
}

// writeClientFile generates one of a user's files. An existing file keeps its password, because it may
// be the only copy of one that an operator has changed. If it gets the password in a way that is not
// recognized, it is left as it is.
func (c *Cluster) writeClientFile(p templateData, kind string) error {
	existing, content, err := c.readClientFile(p, kind)
	switch {
	case err == nil:
		if content = copyPassword(kind, existing, content); content == nil {
			return nil
		}
	case !errors.Is(err, fs.ErrNotExist):
		return err
	}
	return c.write(content, "clients", p.User.Name+"."+kind)
}

// pendingKind is the extension of the client file that holds a new password during a rotation.
const pendingKind = "properties.new"

var generatedPassword = regexp.MustCompile(`password="([A-Z2-7]+)"`)

// Rotate gives a user a new random password. It calls change to set it in the running cluster, and
// then writes it to the user's files. It does not need the CA's key.
//
// The password is stored before the cluster changes, so that no failure can lock out the
// administrator. A repeated call continues with that password.
func (c *Cluster) Rotate(name string, change func(password string) error) error {
	user, err := c.User(name)
	if err != nil {
		return err
	}
	pending := c.ClientFile(name, pendingKind)
	user.Password = rand.Text()
	earlier, err := os.ReadFile(pending)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if match := generatedPassword.FindSubmatch(earlier); match != nil {
		user.Password = string(match[1])
	}
	p := c.templateData("")
	p.User = user
	files := map[string][]byte{}
	for _, kind := range clientKinds {
		existing, generated, err := c.readClientFile(p, kind)
		if errors.Is(err, fs.ErrNotExist) && kind != "properties" {
			continue
		} else if err != nil {
			return err
		}
		if files[kind] = copyPassword(kind, generated, existing); files[kind] == nil {
			return fmt.Errorf("%s has no password to replace: change the password with odradek user add", c.ClientFile(name, kind))
		}
	}
	if err := c.write(files["properties"], "clients", name+"."+pendingKind); err != nil {
		return err
	}
	if err = change(user.Password); err == nil {
		err = c.writeRotated(p, files)
	}
	if err != nil {
		return fmt.Errorf("%w; repeat the command: the cluster may already have the new password, which is in %s", err, pending)
	}
	return os.Remove(pending)
}

// writeRotated writes a user's files, by kind, and the other files that have the user's password.
func (c *Cluster) writeRotated(p templateData, files map[string][]byte) error {
	err := c.writeState()
	for kind, content := range files {
		err = errors.Join(err, c.write(content, "clients", p.User.Name+"."+kind))
	}
	for _, p.Node = range c.Nodes {
		err = errors.Join(err, c.writeNodeFile(p))
	}
	return err
}

// User returns a user whose files are in the directory.
func (c *Cluster) User(name string) (*User, error) {
	at := slices.IndexFunc(c.Users, func(u *User) bool { return u.Name == name })
	if at < 0 || c.isNew {
		return nil, fmt.Errorf("%s has no files of odradek secure for the user %s", c.dir, name)
	}
	return c.Users[at], nil
}
