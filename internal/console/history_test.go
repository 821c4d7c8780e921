package console

import (
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	changelog "odradek/broker/protocol/changes"
)

func TestHistoryAndUndoRespectACLs(t *testing.T) {
	cluster := startSecured(t)
	connect := func(user string) *kgo.Client {
		client, err := kgo.NewClient(kgo.SeedBrokers(cluster.Bootstrap()...), kgo.SASL(plain.Auth{User: user, Pass: user}.AsMechanism()))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(client.Close)
		return client
	}
	must := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	admin, bob := kadm.NewClient(connect("admin")), connect("bob")
	grant := func(topic string, operation kadm.ACLOperation) {
		must(admin.CreateACLs(t.Context(), kadm.NewACLs().Allow("User:bob").AllowHosts("*").Topics(topic).ResourcePatternType(kadm.ACLPatternLiteral).Operations(operation)))
	}
	must(admin.CreateTopics(t.Context(), 1, 1, nil, "seen", "hidden"))
	grant("seen", kadm.OpDescribe)
	grant("own", kadm.OpAll)
	visit := serve(t, Options{Cluster: fakeCluster{cluster: cluster}})
	var planned change
	operator := visit().logIn("admin")
	operator.call("POST", "preview", map[string]string{"kind": "delete topic", "name": "seen"}, &planned)
	operator.call("POST", "apply", map[string]string{"id": planned.ID, "topic": "seen"}, new(struct{}))

	var page list[historyRow]
	visit().logIn("bob").call("GET", "history", nil, &page)
	if len(page.Rows) != 2 || page.Rows[0].Principal != "User:admin" || page.Rows[0].ClientID != "odradek-console for 127.0.0.1" || page.Rows[0].Values != "1 not shown" {
		t.Fatalf("bob sees %+v, want the deletion in the console and the creation of topic seen, without values", page.Rows)
	}
	target := changelog.Target{TopicID: page.Rows[0].TopicID, Name: "own"}
	_, restored := changelog.CallAny[any](t.Context(), bob, changelog.OpRestore, target)
	_, erased := changelog.CallAny[any](t.Context(), bob, changelog.OpErase, target)
	if !errors.Is(restored, kerr.TopicAuthorizationFailed) || !errors.Is(erased, kerr.TopicAuthorizationFailed) {
		t.Errorf("without Read and Delete, restoring returned %v and erasing %v; want both denied", restored, erased)
	}
	grant("seen", kadm.OpRead)
	must(changelog.CallAny[any](t.Context(), bob, changelog.OpRestore, target))
}
