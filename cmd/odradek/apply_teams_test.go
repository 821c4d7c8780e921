package main

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/testutil"
	"odradek/broker/brokertest"
	"odradek/internal/mirror"
)

func TestApplyPrunesOnlyATeamsPrefix(t *testing.T) {
	t.Parallel()
	s := newSite(t, superUser)
	s.write("all", `
topics: {shop.old: {}, shop.dlq.odradek-sent: {}, bank.old: {}}
groups: {shop.old: {config: {share.auto.offset.reset: earliest}}, bank.old: {config: {share.auto.offset.reset: earliest}}}
acls: [{principal: "User:a", topic: shop.old, allow: read}, {principal: "User:a", topic: bank.old, allow: read}]
quotas: [{user: shop.old, config: {producer_byte_rate: 1}}, {user: bank.old, config: {producer_byte_rate: 1}}]
schemas: {shop.old: {schema: '"int"'}, bank.old: {schema: '"int"'}}`)
	s.expect("apply @all --execute", 0, "")
	testutil.Must(t, os.MkdirAll(filepath.Join(s.dir, "shop", "more"), 0o700))
	s.write("shop/topics.json", `{"topics": {"shop.new": {}}}`)
	s.write("shop/schema.json", `{"type": "object", "properties": {"topics": {}}}`)
	s.write("shop/more/rest.yml", "{groups: {}, acls: [], quotas: [], schemas: {}}")
	s.write("shop/README.md", "Not YAML: [")
	s.write("again", "topics: {shop.new: {}}")
	s.expect("apply @shop @again", 2, "topic shop.new is already defined at")
	s.expect("apply @shop --prune topics --prefix= --execute", 2, "must not be empty")
	s.expect("apply @shop --prune topics,groups,acls,quotas,schemas --prefix shop. --execute", 0, "Changes made: 6. … !bank … !odradek-sent")
	s.expect("export --prefix shop.", 0, "shop.new … !old … !odradek-sent")
}

func TestExportOmitsWhatATenantMayNotRead(t *testing.T) {
	t.Parallel()
	s := newSite(t, brokertest.Topic("own", 1), brokertest.Topic("foreign", 1))
	s.expect("acl add --allow-principal User:ANONYMOUS --operation read -t foreign", 0, "")
	s.write("file", s.expect("export", 0, "own: … !foreign: … omits topic foreign"))
	s.expect("apply @file --prune topics", 0, "topic foreign: not deleted")
}

func TestApplyKeepsAFenceIfItCannotSeeTheJournal(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.write("none", "acls: []")
	s.expect("acl add --deny-principal User:* --operation write -t moved", 0, "")
	s.expect("apply @none --prune acls", 1, "delete acl topic moved")
	s.expect("acl add --allow-principal User:mirror --operation all -t "+mirror.JournalTopic, 0, "")
	s.expect("apply @none --prune acls", 1, "!delete acl topic moved … mirror switch may have added it")
}

func TestApplyRetriesTemporaryFailures(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	for i, fault := range []brokertest.Fault{{Error: kerr.ThrottlingQuotaExceeded}, {Error: kerr.RequestTimedOut}, {Error: kerr.NotController}} {
		fault.Key, fault.Times, fault.Match = kmsg.CreateTopics, 2, func(r kmsg.Request) bool { return !r.(*kmsg.CreateTopicsRequest).ValidateOnly }
		s.cluster.Inject(fault)
		s.write("file", fmt.Sprintf("topics: {t%d: {}}", i))
		s.expect("apply @file --execute", 0, "Changes made: 1.")
	}
}

func TestRemovingTheOwnerOfAQueueWarns(t *testing.T) {
	t.Parallel()
	s := newSite(t, superUser, brokertest.Topic("dlq.a", 1, "errors.deadletterqueue.group.enable=true"))
	s.write("none", "acls: []")
	s.run("secret\n", "user add ANONYMOUS")
	s.expect("config alter -g workers errors.deadletterqueue.topic.name=dlq.a", 0, "")
	s.expect("acl add --allow-principal User:ANONYMOUS --allow-principal User:other -t dlq.a", 0, "")
	const warning = "Share group workers writes its dead letters"
	s.expect("acl remove --allow-principal User:other -t dlq.a", 0, "!"+warning)
	s.expect("acl remove -t dlq.a --dry-run", 0, warning)
	s.expect("apply @none --prune acls", 1, warning)
	s.expect("user delete ANONYMOUS", 0, warning)
}
