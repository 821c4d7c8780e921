package controller

import (
	"testing"
	"testing/synctest"
	"time"
)

// A proxy can deliver a survey that a node sent to its own address after that node has restarted.
func TestLateSurveyOfThePreviousProcessIsIgnored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startCluster(t, 1, 2, 3)
		late := c.nodes[1].peerState()
		c.kill(3)
		second := c.kill(2) // without a quorum, node 1 stays unregistered
		n := c.start(1, c.kill(1))
		if _, err := n.callOnce(t.Context(), address(1), surveyKey, late.append(nil)); err != nil {
			t.Fatal(err)
		}
		if synctest.Wait(); n.failed() {
			t.Fatal("the node stopped, want it to wait for a quorum")
		}
		c.start(2, second)
		c.waitAlive(time.Minute)
	})
}
