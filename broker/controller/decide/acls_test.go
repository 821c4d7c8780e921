package decide

import (
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func aclCreation(change func(*kmsg.CreateACLsRequestCreation)) kmsg.CreateACLsRequestCreation {
	c := kmsg.CreateACLsRequestCreation{ResourceType: 2, ResourceName: "t", ResourcePatternType: 3, Principal: "User:u", Host: "*", Operation: 3, PermissionType: 3}
	change(&c)
	return c
}

func TestCreateAndDeleteACLs(t *testing.T) {
	w := newWorld()
	w.up(t, 1)
	type creation = kmsg.CreateACLsRequestCreation
	fine := aclCreation(func(*creation) {})
	req := &kmsg.CreateACLsRequest{Creations: []creation{fine, fine, aclCreation(func(c *creation) { c.Host = "10.0.0.0/8" })}}
	for _, spoil := range []func(*creation){
		func(c *creation) { c.ResourceType = 1 }, func(c *creation) { c.ResourcePatternType = 2 }, func(c *creation) { c.Operation = 1 },
		func(c *creation) { c.PermissionType = 1 }, func(c *creation) { c.ResourceName = "" }, func(c *creation) { c.ResourceType = 4 },
		func(c *creation) { c.Principal = "u" }, func(c *creation) { c.Host = "10.0.0.0/33" }, func(c *creation) { c.Principal = "User:" + strings.Repeat("u", 1<<15) },
	} {
		req.Creations = append(req.Creations, aclCreation(spoil))
	}
	w.decide(t, func(p *Plan) {
		for i, result := range p.CreateACLs(req).Results {
			if want := i >= 3; (result.ErrorCode == kerr.InvalidRequest.Code) != want || (result.ErrorMessage != nil) != want {
				t.Errorf("creation %+v: result = %+v, want INVALID_REQUEST only for invalid ACLs", req.Creations[i], result)
			}
		}
	})
	if w.image.ACLCount() != 2 {
		t.Fatalf("ACLs = %+v (features %v), want 2", slices.Collect(w.image.AllACLs()), w.image.Features)
	}
	all := kmsg.DeleteACLsRequestFilter{ResourceType: 1, ResourcePatternType: 1, Operation: 1, PermissionType: 1}
	ranged := all
	ranged.Host = &slices.Collect(w.image.AllACLs())[1].Host
	w.decide(t, func(p *Plan) {
		resp := p.DeleteACLs(&kmsg.DeleteACLsRequest{Filters: []kmsg.DeleteACLsRequestFilter{ranged, all}})
		if len(resp.Results[0].MatchingACLs) != 1 || len(resp.Results[1].MatchingACLs) != 2 {
			t.Errorf("DeleteACLs = %+v, want 1 match for the first filter and 2 for the second", resp)
		}
	})
	if w.image.ACLCount() != 0 {
		t.Errorf("ACLs after the deletion = %+v, want none", slices.Collect(w.image.AllACLs()))
	}
}
