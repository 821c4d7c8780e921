package doctor

import (
	"testing"

	"odradek/broker/config"
)

func TestACLsOfGroupsNeedTheClaimOnEveryNode(t *testing.T) {
	c := healthy()
	c.ACLs = []ACL{{Principal: "Group:temps", Denies: true}}
	compare(t, "no node", ExamineCluster(c), []string{"warning: the ACLs for Group:temps never match"})
	c.Nodes[0].Settings[config.GroupsClaim] = "groups"
	c.Nodes[1].Settings["listener.name.clients."+config.GroupsClaim] = "groups"
	compare(t, "two nodes", ExamineCluster(c), []string{"warning: the ACLs for groups, including DENY rules, have no effect on node 3"})
	c.Nodes[2].Settings[config.GroupsClaim] = "groups"
	compare(t, "all nodes", ExamineCluster(c), nil)
}
