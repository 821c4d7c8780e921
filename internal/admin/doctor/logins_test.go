package doctor

import (
	"testing"
	"time"

	"odradek/broker/protocol/clientload"
)

func TestUsersWhoseLoginsKeepFailingAreNamed(t *testing.T) {
	failures := func(user, host string, count int64, age time.Duration) clientload.Rejection {
		return clientload.Rejection{Reason: clientload.FailedLogin, User: user, Host: host, Count: count, Age: age}
	}
	c := &Cluster{Nodes: []Node{
		{Rejections: []clientload.Rejection{failures("shop", "10.0.0.2", 2, 0), failures("typo", "10.0.0.3", 1, 0)}},
		{Rejections: []clientload.Rejection{failures("shop", "10.0.0.1", 2, 0), failures("fixed", "10.0.0.4", 90, time.Hour)}},
	}}
	const want = `logins keep failing for "shop" (4 times, from 10.0.0.1 and 10.0.0.2)`
	if found := append(failingLogins(c), rejectedClients(c)...); len(found) != 1 || found[0].What != want {
		t.Errorf("got the findings %v, want only: %s", found, want)
	}
}
