package oauth

import (
	"encoding/json"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/golang-jwt/jwt/v5"

	"odradek/broker/base/testutil"
)

var groupCases = []struct {
	path, claims string
	want         string // the groups separated by |, or a part of the error
}{
	{"", `{"groups":["a"],"":["a"],"hasgroups":true}`, ""},
	{"groups", `{}`, ""},
	{"groups", `{"groups":["b","CN=a,O=x","","b"]}`, "CN=a,O=x|b"},
	{"groups", `{"groups":"team a, b,"}`, ",team a,b,,|b|team a|team a, b,"},
	{"groups", `{"groups":"a"}`, "a"},
	{"groups", `{"groups":"CN=a,CN=Users,DC=x"}`, ",CN=a,CN=Users,DC=x,|CN=Users|CN=a|CN=a,CN=Users,DC=x|DC=x"},
	{"groups", `{"groups":"CN=a,OU=x,cn=b,OU=y"}`, "error: several LDAP names"},
	{"realm_access.roles", `{"realm_access":{"roles":["a"]},"roles":["b"]}`, "a"},
	{"https://example.com/roles", `{"https://example.com/roles":["a"]}`, "a"},
	{"access.my.app.roles", `{"access":{"my.app":{"roles":["a"]},"my":{"roles":["b"]}}}`, "a"},
	{"roles", `{"roles":["a"],"hasgroups":true,"_claim_names":{"groups":"src1","role":"src1"}}`, "a"},
	{"groups", `{"_claim_names":{"groups":"src1"}}`, "error: too many groups"},
	{"access.roles", `{"_claim_names":{"access":"src1"}}`, "error: too many groups"},
	{"groups", `{"hasgroups":true}`, "error: too many groups"},
	{"groups", `{"groups":["a",1]}`, "error: not a string"},
	{"groups", `{"groups":{"a":true}}`, "error: neither"},
	{"groups", `{"groups":"` + strings.Repeat("a,", groupsMax) + `"}`, "," + strings.Repeat("a,", groupsMax) + ",|a|" + strings.Repeat("a,", groupsMax)},
	{"groups", `{"groups":"` + strings.Repeat("a,", groupsMax+1) + `"}`, "error: at most 500"},
}

func TestGroupsAreReadFromTheClaim(t *testing.T) {
	for _, c := range groupCases {
		var claims map[string]any
		testutil.Must(t, json.Unmarshal([]byte(c.claims), &claims))
		groups, err := groupsOf(claims, c.path)
		got := strings.Join(slices.Collect(groups.All), "|")
		reason, fails := strings.CutPrefix(c.want, "error: ")
		if fails != (err != nil) || fails && !strings.Contains(err.Error(), reason) || !fails && got != c.want {
			t.Errorf("claim %q of %.80s: got %q and error %v, want %s", c.path, c.claims, got, err, c.want)
		}
	}
}

func FuzzGroups(f *testing.F) {
	for _, c := range groupCases {
		f.Add(c.path, c.claims)
	}
	f.Fuzz(func(t *testing.T, path, text string) {
		var claims map[string]any
		if json.Unmarshal([]byte(text), &claims) != nil {
			return
		}
		groups, err := groupsOf(claims, path)
		if names := slices.Collect(groups.All); len(names) > groupsMax+2 || slices.Contains(names, "") || err != nil && len(names) > 0 {
			t.Errorf("got the groups %q and error %v", names, err)
		}
	})
}

func TestFallbackClaimNamesOnlyUsersWithoutTheFirst(t *testing.T) {
	idp, file := newSigner(t, "1"), filepath.Join(t.TempDir(), "keys.json")
	testutil.Must(t, os.WriteFile(file, []byte(set(idp)), 0o600))
	s := settings("file://" + file)
	s.UserClaim, s.FallbackUserClaim = "upn", "client_id"
	c, err := Open(s, slog.New(slog.DiscardHandler))
	testutil.Must(t, err)
	for want, claims := range map[string]jwt.MapClaims{"ann": {"upn": "ann", "client_id": "app"}, "app": {"client_id": "app"}, "": {}} {
		identity, err := c.Check(idp.token(claims))
		if (err != nil) != (want == "") || err == nil && identity.User != want {
			t.Errorf("claims %v: got %v and error %v, want the user %q", claims, identity, err, want)
		}
	}
}
