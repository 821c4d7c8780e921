package decide

import (
	"bytes"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/acl"
	"odradek/broker/config"
	"odradek/broker/metadata"
)

// This file compares changes of nodes, voters, configs, features, quotas, credentials and ACLs with
// the requests for them. See effect.

func (e effect) nodeAsRequested(req *kmsg.BrokerRegistrationRequest, resp *kmsg.BrokerRegistrationResponse) string {
	old, next := e.before.Brokers[req.BrokerID], e.after.Brokers[req.BrokerID]
	if resp.ErrorCode == kerr.DuplicateBrokerRegistration.Code {
		if old == nil || old.IncarnationID == req.IncarnationID || old.DirectoryID == req.LogDirs[0] && old.Epoch == req.PreviousBrokerEpoch {
			return fmt.Sprintf("%+v is rejected as a duplicate of %+v", *req, old)
		}
	}
	if resp.ErrorCode != 0 || old != nil && old.Epoch == next.Epoch {
		return ""
	}
	var client, controller bool
	for _, l := range req.Listeners {
		client = client || l.Name != ControllerListener && l.Host == next.Host && int32(l.Port) == next.Port
		controller = controller || l.Name == ControllerListener && net.JoinHostPort(l.Host, strconv.Itoa(int(l.Port))) == next.ControllerAddress
	}
	features := next.Features
	if old != nil && old.Is(metadata.AcksAlone) {
		features = withoutLease(next)
	}
	if n := len(req.Features); old != nil && len(features) == n+1 && features[n].Name == metadata.ReplacedDisk {
		features = features[:n]
	}
	hasFeatures := slices.EqualFunc(req.Features, features, func(f kmsg.BrokerRegistrationRequestFeature, r metadata.FeatureRange) bool {
		return r == metadata.FeatureRange{Name: f.Name, Min: f.MinSupportedVersion, Max: f.MaxSupportedVersion}
	})
	if !controller || !client && (next.Host != "" || len(req.Listeners) == 2 && req.Listeners[0].Name != req.Listeners[1].Name) || !hasFeatures ||
		next.DirectoryID != req.LogDirs[0] || req.Rack != nil && next.Rack != *req.Rack || next.Cordoned != (old != nil && old.Cordoned) {
		return fmt.Sprintf("%+v changes %+v to %+v", *req, old, *next)
	}
	return ""
}

func (e effect) unregistration(req *kmsg.UnregisterBrokerRequest, resp *kmsg.UnregisterBrokerResponse) string {
	node := req.BrokerID
	switch known := e.before.Brokers[node] != nil; {
	case e.after.Brokers[node] != nil || known != (resp.ErrorCode == 0):
		return fmt.Sprintf("error code %d changes %+v to %+v", resp.ErrorCode, e.before.Brokers[node], e.after.Brokers[node])
	case !known:
	case slices.Contains(pinnedNodes(e.after), node), len(e.before.Voters) > 1 && !nodeSet(e.before.Voters).minus(nodeSet{node}).equals(e.after.Voters):
		return fmt.Sprintf("without node %d, the voters are %v and the pinned nodes %v", node, e.after.Voters, pinnedNodes(e.after))
	}
	return ""
}

// voterChange checks the desired voters after a request to add or remove the given voter.
func (e effect) voterChange(adds bool, node int32, directory metadata.UUID, tags *kmsg.Tags, code int16) string {
	old, next := nodeSet(e.before.Voters), nodeSet(e.after.Voters)
	owners := nodeSet(slices.Collect(maps.Keys(e.before.Brokers))).where(func(id int32) bool { return e.before.Brokers[id].DirectoryID == directory })
	var correct bool
	switch {
	case code != 0, isRepeated(tags) && old.equals(next):
		correct = old.equals(next)
	case len(old) > 0 && !old.minus(nodeSet{node}).equals(next.minus(nodeSet{node})):
	case adds:
		correct = next.has(node) && owners.has(node) && e.before.Brokers[node].Is(metadata.Controls)
	default:
		correct = len(next) > 0 && (len(owners) == 0 || owners.has(node) && !next.has(node))
	}
	if !correct {
		return fmt.Sprintf("node %d with the directory of %v gets error code %d, and the voters change from %v to %v", node, owners, code, old, next)
	}
	return ""
}

// configsAre compares a resource's configs with want. It ignores the replication goal, which is
// deleted as soon as it is reached. Its result names no values, because they may be secrets.
func (e effect) configsAre(resource metadata.ConfigResource, want map[string]string) string {
	next := e.after.Config(resource)
	for _, key := range slices.Sorted(slices.Values(slices.Concat(slices.Collect(maps.Keys(next)), slices.Collect(maps.Keys(want))))) {
		got, set := next[key]
		if value, wanted := want[key]; key != config.ReplicationGoal && (set != wanted || got != value) {
			return fmt.Sprintf("%s of %+v differs from what the request implies", key, resource)
		}
	}
	return ""
}

// configIncrements checks list operations, and that keys outside the request keep their values.
func (e effect) configIncrements(req *kmsg.IncrementalAlterConfigsRequest, resp *kmsg.IncrementalAlterConfigsResponse) string {
	for i, requested := range req.Resources {
		resource := metadata.ConfigResource{Type: int8(requested.ResourceType), Name: requested.ResourceName}
		code, want, next := resp.Resources[i].ErrorCode, map[string]string{}, e.after.Config(resource)
		if code == kerr.UnknownTopicOrPartition.Code && e.before.Topic(resource.Name) != nil {
			return fmt.Sprintf("topic %s is reported as unknown", resource.Name)
		}
		if code != 0 || req.ValidateOnly {
			continue
		}
		maps.Copy(want, e.before.Config(resource))
		for _, change := range requested.Configs {
			if want[change.Name] = next[change.Name]; change.Op == kmsg.IncrementalAlterConfigOpDelete {
				delete(want, change.Name)
			} else if appends := change.Op == kmsg.IncrementalAlterConfigOpAppend; change.Op != kmsg.IncrementalAlterConfigOpSet {
				items, list := splitList(*change.Value), splitList(next[change.Name])
				for _, item := range slices.Concat(items, splitList(e.before.Config(resource)[change.Name])) {
					if slices.Contains(list, item) != (appends || !slices.Contains(items, item)) {
						return fmt.Sprintf("the list %s of %+v was not changed as requested", change.Name, resource)
					}
				}
			}
		}
		if defect := e.configsAre(resource, want); defect != "" {
			return defect
		}
	}
	return ""
}

func (e effect) configReplacements(req *kmsg.AlterConfigsRequest, resp *kmsg.AlterConfigsResponse) string {
	for i, requested := range req.Resources {
		resource, want := metadata.ConfigResource{Type: int8(requested.ResourceType), Name: requested.ResourceName}, map[string]string{}
		maps.Copy(want, e.before.Config(resource))
		if resp.Resources[i].ErrorCode == 0 && !req.ValidateOnly {
			maps.DeleteFunc(want, func(key, value string) bool { return !survivesOmission(key, value) })
			for _, c := range requested.Configs {
				want[c.Name] = *c.Value
			}
		}
		if defect := e.configsAre(resource, want); defect != "" {
			return defect
		}
	}
	return ""
}

func (e effect) featureUpdates(req *kmsg.UpdateFeaturesRequest, resp *kmsg.UpdateFeaturesResponse) string {
	for _, feature := range metadata.Features {
		want := e.before.FeatureLevel(feature.Name)
		for _, update := range req.FeatureUpdates {
			if update.Feature == feature.Name && resp.ErrorCode == 0 && !req.ValidateOnly {
				want = update.MaxVersionLevel
			}
		}
		got := e.after.FeatureLevel(feature.Name)
		unsupported := slices.ContainsFunc(slices.Collect(maps.Values(e.before.Brokers)), func(b *metadata.Broker) bool { return !b.Supports(feature.Name, got) })
		if got != want || got != e.before.FeatureLevel(feature.Name) && unsupported {
			return fmt.Sprintf("%s has level %d after error code %d, want %d; a node does not support it: %t", feature.Name, got, resp.ErrorCode, want, unsupported)
		}
	}
	return ""
}

func (e effect) quotaChanges(req *kmsg.AlterClientQuotasRequest, resp *kmsg.AlterClientQuotasResponse) string {
	if len(resp.Entries) != len(req.Entries) {
		return "" // an entity is listed twice, and is changed although its result is an error
	}
	for i, entry := range req.Entries {
		names := map[string]metadata.QuotaName{}
		for _, part := range entry.Entity {
			if names[part.Type] = (metadata.QuotaName{Kind: metadata.QuotaDefault}); part.Name != nil {
				names[part.Type] = metadata.QuotaName{Kind: metadata.QuotaNamed, Name: *part.Name}
			}
		}
		entity, want := metadata.QuotaEntity{User: names["user"], ClientID: names["client-id"], IP: names["ip"]}, metadata.Quotas{}
		maps.Copy(want, e.before.Quota(entity))
		code := resp.Entries[i].ErrorCode
		for _, op := range entry.Ops {
			if code != 0 || req.ValidateOnly {
				break
			}
			if want[op.Key] = op.Value; op.Remove {
				delete(want, op.Key)
			}
		}
		// A malformed entry may resemble the entity of another entry.
		if got := e.after.Quota(entity); (code == 0 || len(req.Entries) == 1) && !maps.Equal(got, want) {
			return fmt.Sprintf("%+v has the quotas %v after error code %d, want %v", entity, got, code, want)
		}
	}
	return ""
}

func (e effect) credentialChanges(req *kmsg.AlterUserSCRAMCredentialsRequest, resp *kmsg.AlterUserSCRAMCredentialsResponse) string {
	accepted := map[string]bool{}
	for _, result := range resp.Results {
		accepted[result.User] = result.ErrorCode == 0
	}
	for _, each := range req.Deletions {
		user := metadata.ScramUser{Name: each.Name, Mechanism: each.Mechanism}
		if deleted := e.before.Credential(user) != nil && e.after.Credential(user) == nil; deleted != accepted[each.Name] {
			return fmt.Sprintf("the credential of %+v was deleted: %t; accepted: %t", user, deleted, accepted[each.Name])
		}
	}
	for _, each := range req.Upsertions {
		user := metadata.ScramUser{Name: each.Name, Mechanism: each.Mechanism}
		want, got := e.before.Credential(user), e.after.Credential(user)
		if accepted[each.Name] {
			want = &metadata.ScramCredential{Salt: each.Salt, Iterations: each.Iterations}
		}
		if (got == nil) != (want == nil) || got != nil && (!bytes.Equal(got.Salt, want.Salt) || got.Iterations != want.Iterations) {
			return fmt.Sprintf("the credential of %+v contradicts the response; accepted: %t", user, accepted[each.Name])
		}
	}
	return ""
}

func (e effect) createdACLs(req *kmsg.CreateACLsRequest, resp *kmsg.CreateACLsResponse) string {
	if len(resp.Results) != len(req.Creations) {
		return fmt.Sprintf("%d results for %d ACLs", len(resp.Results), len(req.Creations))
	}
	added := map[metadata.ACL]bool{}
	for i, c := range req.Creations {
		rule := metadata.ACL{
			Principal: c.Principal, Host: c.Host, Operation: c.Operation, Permission: c.PermissionType,
			ResourceName: c.ResourceName, ResourceType: c.ResourceType, PatternType: c.ResourcePatternType,
		}
		if resp.Results[i].ErrorCode == 0 && !e.before.HasACL(rule) {
			added[rule] = true
		}
	}
	return e.aclsDifferBy(added, +1)
}

func (e effect) deletedACLs(req *kmsg.DeleteACLsRequest, resp *kmsg.DeleteACLsResponse) string {
	for i := range req.Filters {
		filter := acl.FilterOf(&req.Filters[i])
		if left := filter.Select(e.after); len(left) > 0 {
			return fmt.Sprintf("%+v remain", left)
		}
	}
	removed := map[metadata.ACL]bool{}
	for _, result := range resp.Results {
		for _, m := range result.MatchingACLs {
			removed[metadata.ACL{
				Principal: m.Principal, Host: m.Host, Operation: m.Operation, Permission: m.PermissionType,
				ResourceName: m.ResourceName, ResourceType: m.ResourceType, PatternType: m.ResourcePatternType,
			}] = true
		}
	}
	return e.aclsDifferBy(removed, -1)
}

// aclsDifferBy checks that exactly the given ACLs were added (sign +1) or removed (sign -1).
func (e effect) aclsDifferBy(rules map[metadata.ACL]bool, sign int) string {
	correct := e.after.ACLCount()-e.before.ACLCount() == sign*len(rules)
	for rule := range rules {
		correct = correct && e.after.HasACL(rule) == (sign > 0) && e.before.HasACL(rule) == (sign < 0)
	}
	if !correct {
		return fmt.Sprintf("the response reports %v, and the number of ACLs changes from %d to %d", rules, e.before.ACLCount(), e.after.ACLCount())
	}
	return ""
}
