package console

import (
	"strings"
	"testing"

	"odradek/broker/base/testutil"
	"odradek/broker/brokertest"
	"odradek/internal/admin/deadletters"
)

func TestDeadLettersNeedTheUsersPermissions(t *testing.T) {
	cluster := startSecured(t, brokertest.Topic("t", 1), brokertest.Topic("dlq", 1))
	visit := serve(t, Options{Cluster: fakeCluster{cluster: cluster}})
	admin, bob := visit().logIn("admin"), visit().logIn("bob")
	null := formData{Kind: "null"}
	admin.confirm(map[string]any{"kind": "produce", "topic": "t", "key": null, "value": formData{"text", "secret"}})
	admin.confirm(map[string]any{"kind": "produce", "topic": "dlq", "key": null, "value": null,
		"headers": []string{"__dlq.errors.topic: t", "__dlq.errors.partition: 0", "__dlq.errors.offset: 0"}})
	await := func(text string) (response string) {
		t.Helper()
		testutil.Eventually(t, "the list to contain "+text, func() bool {
			_, response = bob.do("GET", "api/letters?topic=dlq&sent=1", "")
			return strings.Contains(response, text)
		})
		return response
	}
	allow := func(operation, topic string) {
		admin.confirm(map[string]any{"kind": "add rule", "rule": rule{Principal: "User:bob", Allow: true, Operation: operation, Resource: "topic", Name: topic}})
	}
	send := map[string]any{"kind": "send letters", "topic": "dlq", "letters": []deadletters.Place{{}}}

	await("not allowed")
	allow("read", "dlq")
	await("may not write to the source")
	bob.expectRejected(403, "dlq.odradek-sent", send)
	allow("all", "dlq.odradek-sent")
	allow("write", "t")
	if response := await("may not read the original"); strings.Contains(response, "secret") {
		t.Errorf("got %s, want it without the original's value", response)
	}
	allow("read", "t")
	await(`"text":"secret","bytes":6}}]}`) // No warning follows.
	if preview := bob.confirm(send); !strings.Contains(preview.Warnings[0], "will see these records again") {
		t.Errorf("preview = %+v, want a warning about other groups", preview)
	}
	await(`"state":"sent"`)
	bob.expectRejected(409, "None of these letters", send)
	if rows := admin.records(search{Topic: "t", From: "oldest", Limit: 10}).Rows; len(rows) != 2 || rows[1].Value.Text != "secret" {
		t.Errorf("got records %+v, want the original twice", rows)
	}
}
