package decide

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestQuotaResultListsClientIDBeforeUser(t *testing.T) {
	w := newWorld()
	resp := NewPlan(w.image, w.settings, w.random).AlterClientQuotas(&kmsg.AlterClientQuotasRequest{Entries: []kmsg.AlterClientQuotasRequestEntry{{
		Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: "user"}, {Type: "client-id"}},
	}}})
	if got := resp.Entries[0].Entity; len(got) != 2 || got[0].Type != "client-id" || got[1].Type != "user" {
		t.Errorf("got the entity %v, want the client ID and then the user", got)
	}
}
