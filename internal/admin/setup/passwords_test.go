package setup

import (
	"errors"
	"os"
	"strings"
	"testing"

	"odradek/broker/base/testutil"
)

func TestRenewalKeepsEditedPasswords(t *testing.T) {
	for _, kind := range clientKinds {
		dir := t.TempDir()
		c := write(t, dir, []string{"a.example.org"})
		name, old := c.ClientFile(Administrator, kind), c.Users[0].Password
		testutil.Must(t, os.WriteFile(name, []byte(strings.ReplaceAll(read(t, name), old, "$1 edited")), 0o600))
		write(t, dir, []string{"b.example.org"})
		if got := read(t, name); strings.Contains(got, old) || !strings.Contains(got, "$1 edited") || !strings.Contains(got, "b.example.org") {
			t.Errorf("want the edited password and the new host in admin.%s, got:\n%s", kind, got)
		}
	}
}

func TestRenewalKeepsLoginsInOtherLayouts(t *testing.T) {
	for _, login := range []string{"sasl.jaas.config = Module required \\\r\n  username=\"admin\" \\\n  password=\"edited\";", "# has no login"} {
		dir := t.TempDir()
		c := write(t, dir, []string{"a.example.org"})
		name := c.ClientFile(Administrator, "properties")
		testutil.Must(t, os.WriteFile(name, []byte(login+"\n"), 0o600))
		write(t, dir, nil)
		if got := read(t, name); !strings.Contains(got, login+"\n") || strings.Contains(got, c.Users[0].Password) {
			t.Errorf("want only the login %q, got:\n%s", login, got)
		}
	}
}

func TestInterruptedRotationContinuesWithItsPassword(t *testing.T) {
	dir := t.TempDir()
	old := write(t, dir, []string{"a.example.org"}).Users[0].Password
	var sent []string
	rotate := func(outcome error) (*Cluster, error) {
		c, err := Open(dir)
		testutil.Must(t, err)
		return c, c.Rotate(Administrator, func(password string) error {
			if !strings.Contains(read(t, c.ClientFile(Administrator, pendingKind)), password) {
				t.Error("the password is sent before it is stored")
			}
			sent = append(sent, password)
			return outcome
		})
	}
	lost := errors.New("no response")
	c, err := rotate(lost)
	if !errors.Is(err, lost) || !strings.Contains(read(t, c.ClientFile(Administrator, "properties")), old) {
		t.Errorf("got error %v, want the failure, and the old password in the client file", err)
	}
	c, err = rotate(nil)
	if err != nil || sent[0] != sent[1] || sent[0] == old {
		t.Fatalf("got error %v and the passwords %q, want the same new one twice", err, sent)
	}
	files := []string{c.path("secure.json"), c.NodeFile(c.Nodes[0])}
	for _, kind := range clientKinds {
		files = append(files, c.ClientFile(Administrator, kind))
	}
	for _, name := range files {
		if text := read(t, name); strings.Contains(text, old) || !strings.Contains(text, sent[0]) {
			t.Errorf("%s does not have only the new password", name)
		}
	}
	if _, err := os.Stat(c.ClientFile(Administrator, pendingKind)); err == nil {
		t.Error("the pending file remains")
	}
}
