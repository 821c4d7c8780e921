package acl

import (
	"log/slog"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/metadata"
	"odradek/broker/protocol/kept"
)

func TestDisplacedTopicKeepsTheACLsOfItsFormerName(t *testing.T) {
	grant := func(user string, pattern kmsg.ACLResourcePatternType, name string) metadata.Record {
		return &metadata.ACLRecord{ACL: metadata.ACL{
			ResourceType: kmsg.ACLResourceTypeTopic, PatternType: pattern, ResourceName: name,
			Permission: kmsg.ACLPermissionTypeAllow, Principal: "User:" + user, Host: "*", Operation: kmsg.ACLOperationRead,
		}}
	}
	topic := kept.Topic{ID: metadata.UUID{1}}
	image, delta, err := metadata.NewImage().Apply(metadata.Batch{Records: append(topic.DisplacedRecords("pay"),
		grant("owner", kmsg.ACLResourcePatternTypeLiteral, "pay"), grant("neighbour", kmsg.ACLResourcePatternTypePrefixed, "pay-"))})
	if err != nil {
		t.Fatal(err)
	}
	a := NewAuthorizer(Options{}, slog.New(slog.DiscardHandler))
	a.Apply(image, delta)
	for user, want := range map[string]bool{"owner": true, "neighbour": false} {
		for _, base := range []string{"pay", kept.NeutralBase} {
			read := Action{Principal: Principal{"User", user}, Operation: kmsg.ACLOperationRead, Resource: kmsg.ACLResourceTypeTopic, Name: kept.DisplacedName(base, topic.ID)}
			if got := a.Allows(read, Request{}); got != want {
				t.Errorf("the %s may read the displaced topic %s: got %t, want %t", user, read.Name, got, want)
			}
		}
	}
}
