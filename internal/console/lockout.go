package console

import (
	"net/http"
	"slices"
	"strings"

	"odradek/broker/acl"
	"odradek/internal/admin/acls"
)

// errLocksOut rejects a change that takes the user's own access. Someone who keeps it must make that
// change, so one administrator always remains.
var errLocksOut = httpError(http.StatusConflict, "This would lock you out, and you may be the last administrator. Another administrator can make this change.")

// locksOut reports whether a change of the ACLs may take the user's permission to change them again. The
// user's groups are not known here, so a rule for any group counts as the user's.
func (c *call) locksOut(before, after []rule) bool {
	count := func(rules []rule, allow bool) (n int) {
		for _, r := range rules {
			isOwn := r.Principal == "User:"+c.User || r.Principal == "User:*" || !strings.HasPrefix(r.Principal, "User:")
			if isOwn && r.Allow == allow && r.Resource == "cluster" && (r.Operation == "alter" || r.Operation == "all") {
				n++
			}
		}
		return n
	}
	// Without any rule for the cluster, allow.everyone.if.no.acl.found may be what admits the user.
	forCluster := func(r rule) bool { return r.Resource == "cluster" }
	wasAllowed := count(before, true) > 0 || !slices.ContainsFunc(before, forCluster) && slices.ContainsFunc(after, forCluster)
	return (count(after, false) > count(before, false) || wasAllowed && count(after, true) == 0) &&
		!acls.IsSuperUser(c.Context(), c.client, acl.Principal{Type: "User", Name: c.User})
}
