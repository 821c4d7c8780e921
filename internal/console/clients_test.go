package console

import (
	"net/http"
	"testing"

	"odradek/broker/base/testutil"
	"odradek/internal/admin/operate"
)

func TestClientsNeedAPermissionOnTheCluster(t *testing.T) {
	visit := serve(t, Options{Cluster: fakeCluster{cluster: startSecured(t)}})
	admin, bob := visit().logIn("admin"), visit().logIn("bob")
	testutil.Eventually(t, "the administrator to see bob's rejected requests", func() bool {
		if status, body := bob.do("GET", "api/clients", ""); status != http.StatusForbidden {
			t.Fatalf("bob got %d %s, want 403", status, body)
		}
		var page list[operate.ClientLoad]
		admin.call("GET", "clients?by=user&search=bob", nil, &page)
		return len(page.Rows) == 1 && page.Rows[0].User == "bob" && page.Rows[0].Requests > 0
	})
}
