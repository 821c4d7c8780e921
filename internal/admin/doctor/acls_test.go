package doctor

import (
	"fmt"
	"strings"
	"testing"

	"odradek/broker/config"
)

func TestACLsOfGroupsNeedTheClaimOnEveryNode(t *testing.T) {
	c := healthy()
	c.ACLs = []ACL{{Principal: "Group:temps", Denies: true}}
	compare(t, "no node", ExamineCluster(c), []string{"warning: the ACLs for Group:temps never match"})
	c.Nodes[0].Settings[config.GroupsClaim] = "groups"
	c.Nodes[1].Settings["listener.name.clients."+config.GroupsClaim] = "groups"
	compare(t, "two nodes", ExamineCluster(c), []string{"warning: the ACLs for groups, including DENY rules, have no effect on node 3", "warning: nodes have different values of " + config.GroupsClaim})
	c.Nodes[2].Settings[config.GroupsClaim] = "groups"
	compare(t, "all nodes", ExamineCluster(c), nil)
	for i := range c.Nodes {
		c.Nodes[i].Settings = nil
	}
	compare(t, "unreadable settings", ineffectiveACLs(c), nil)
}

func TestNodesMustAgreeOnUsersAndPermissions(t *testing.T) {
	const claim, forListener = "sasl.oauthbearer.groups.claim.name", "listener.name.plaintext.oauthbearer."
	for _, c := range []struct{ key, value, want string }{
		{claim, "group", `"group" on node 3`},
		{forListener + claim, "roles", `"groups" on nodes 1, 2, "roles" on node 3`},
		{"allow.everyone.if.no.acl.found", "true", `"false" on nodes 1, 2`},
		{"super.users", "User:a", "super.users"},
		{"super.users", "User:b; User:a", ""},
		{forListener + claim, "groups", ""},
		{"listener.name.other." + claim, "roles", ""},
	} {
		cluster := healthy()
		for _, n := range cluster.Nodes {
			n.Settings[claim], n.Settings["super.users"] = "groups", "User:a;User:b"
		}
		cluster.Nodes[2].Settings[c.key] = c.value
		found := ExamineCluster(cluster)
		if (len(found) == 0) != (c.want == "") || !strings.Contains(fmt.Sprint(found), c.want) {
			t.Errorf("%s=%s on node 3: got the findings %v, want %q", c.key, c.value, found, c.want)
		}
	}
}

func TestNodeThatRespondsOnlyBeforeTheLoginMayLackKeys(t *testing.T) {
	c := healthy()
	c.Nodes[1] = Node{ID: 2, Down: true, Unreachable: true, Responds: true}
	if found := fmt.Sprint(downNodes(c)); !strings.Contains(found, "signing keys") {
		t.Errorf("got the findings %s, want one about the signing keys", found)
	}
}
