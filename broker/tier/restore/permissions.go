package restore

import (
	"context"
	"errors"

	"odradek/broker/metadata"
	"odradek/broker/protocol/permission"
)

// checkPermissions adds a problem if the user could restore only a part of the plan.
func (p *planner) checkPermissions(ctx context.Context) error {
	var needs []permission.Need
	if p.wholeCluster() {
		// A topic that the user can't see would be missed by the check that the target is empty.
		needs = append(permission.OnCluster(permission.AlterConfigs), permission.OnTopic(permission.AllTopics, permission.Describe)...)
	}
	if p.schemasTopic != nil {
		needs = append(needs, permission.OnTopic(metadata.SchemasTopic, permission.Create)...)
	}
	if len(p.content.Schemas) > 0 {
		needs = append(needs, permission.OnTopic(metadata.SchemasTopic, permission.Write)...)
	}
	for _, t := range p.Topics {
		if !t.Restored {
			needs = append(needs, permission.OnTopic(t.Name, permission.Create)...)
		}
		needs = append(needs, permission.OnTopic(t.Name, permission.Describe)...)
		for _, o := range t.offsets {
			needs = append(append(needs, permission.OnTopic(t.Name, permission.Read)...), permission.OnGroup(o.Group, permission.Read)...)
		}
	}
	for _, s := range p.source.Backup.Settings { // the plan lacks those that the target has rejected
		if s.Type == metadata.ResourceGroup && p.wholeCluster() && p.includes("settings") {
			needs = append(needs, permission.OnGroup(s.Name, permission.AlterConfigs)...)
		}
	}
	err := retryRequest(ctx, func() error { return permission.Require(ctx, p.client, needs...) })
	if _, ok := errors.AsType[permission.Missing](err); ok {
		p.problemf("On the target, %v.", err)
		return nil
	}
	return err
}
