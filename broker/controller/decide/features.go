package decide

import (
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/metadata"
)

// The upgrade types of UpdateFeatures (KIP-584, KIP-778).
const (
	upgrade         int8 = 1
	safeDowngrade   int8 = 2
	unsafeDowngrade int8 = 3
)

// UpdateFeatures atomically changes finalized feature levels. It implements version 2, and its
// errors match Kafka's FeatureControlManager.
func (p *Plan) UpdateFeatures(req *kmsg.UpdateFeaturesRequest) *kmsg.UpdateFeaturesResponse {
	resp := req.ResponseKind().(*kmsg.UpdateFeaturesResponse)
	next := maps.Clone(p.Image().Features)
	next[metadata.MetadataVersion] = p.Image().Level()
	for i := range req.FeatureUpdates {
		update := &req.FeatureUpdates[i]
		if reason := p.checkFeature(update, next[update.Feature]); reason != "" {
			resp.ErrorCode, resp.ErrorMessage = failf(kerr.InvalidUpdateVersion,
				"The update failed for all features since the following feature had an error: Invalid update version %d for feature %s. %s",
				update.MaxVersionLevel, update.Feature, reason).wire()
			return resp
		}
		next[update.Feature] = update.MaxVersionLevel
	}
	// Release 0.1.0 doesn't support kraft.version. Enabling it before the upgrade is finalized
	// would lock out nodes of that release, which must still be able to join.
	if next[metadata.KRaftVersion] > 0 && next[metadata.MetadataVersion] < metadata.Level43 {
		resp.ErrorCode, resp.ErrorMessage = failf(kerr.InvalidUpdateVersion, "The update failed for all features since the following feature had an error: "+
			"%s could not be set to %d because it depends on %s level %d", metadata.KRaftVersion, next[metadata.KRaftVersion], metadata.MetadataVersion, metadata.Level43).wire()
		return resp
	}
	if req.ValidateOnly {
		return resp
	}
	changed := false
	for _, name := range slices.Sorted(maps.Keys(next)) {
		if next[name] != p.Image().FeatureLevel(name) {
			p.add(&metadata.FeatureRecord{Name: name, Level: next[name]})
			changed = true
		}
	}
	if changed {
		// A feature change can affect the election rules of any partition.
		p.reevaluatePartitions(metadata.ConfigResource{Type: metadata.ResourceBroker})
	}
	return resp
}

// checkFeature returns the reason why an update from the given level is invalid, or "" if it is
// valid.
func (p *Plan) checkFeature(update *kmsg.UpdateFeaturesRequestFeatureUpdate, from int16) string {
	to, upgradeType := update.MaxVersionLevel, update.UpgradeType
	known := slices.ContainsFunc(metadata.Features, func(f metadata.Feature) bool { return f.Name == update.Feature })
	switch {
	case upgradeType < upgrade || upgradeType > unsafeDowngrade:
		return "The controller does not support the given upgrade type."
	case to < 0:
		return "A feature version cannot be less than 0."
	case !known && to > 0:
		return "The active controller does not support this feature."
	case !known:
		return fmt.Sprintf("Feature %s not found.", update.Feature)
	}
	if reason := p.unsupportedReason(update.Feature, to); reason != "" {
		return reason
	}
	switch {
	case to < from && update.Feature == metadata.KRaftVersion && p.Image().Voters != nil:
		return "The voters of the metadata quorum were changed by request."
	case to < from && upgradeType == upgrade:
		return "Can't downgrade the version of this feature without setting the upgrade type to either safe or unsafe downgrade."
	case to < from && update.Feature == metadata.MetadataVersion:
		return "Refusing to perform the requested downgrade: nodes of that version can't read what may have been written since the upgrade was finalized."
	case to > from && upgradeType != upgrade:
		return "Can't downgrade to a newer version."
	}
	return ""
}

// unsupportedReason returns a message that names a node which doesn't support a feature level, or
// "" if this release and all registered nodes do.
func (p *Plan) unsupportedReason(feature string, level int16) string {
	self := metadata.Broker{Features: metadata.SupportedFeatures()}
	if !self.Supports(feature, level) {
		return fmt.Sprintf("The active controller does not support version %d.", level)
	}
	for _, id := range slices.Sorted(maps.Keys(p.Image().Brokers)) {
		if !p.Image().Brokers[id].Supports(feature, level) {
			return fmt.Sprintf("Broker %d does not support version %d.", id, level)
		}
	}
	return ""
}

const finalizeAdvice = "when all nodes run the new release, finalize the upgrade (odradek cluster upgrade finalize)"

// requireLevel returns a failure unless the cluster and all of its nodes support a level of
// MetadataVersion. The parameter what names the functionality that needs the level, in the plural,
// such as "ACLs". It starts the error message.
func (p *Plan) requireLevel(level int16, what string) *failure {
	if has := p.Image().Level(); has < level {
		return failf(kerr.UnsupportedVersion, "%s need metadata.version %s, and the cluster has %s: %s", what, metadata.LevelName(level), metadata.LevelName(has), finalizeAdvice)
	}
	// A node that registered before the level was raised may not support it.
	if reason := p.unsupportedReason(metadata.MetadataVersion, level); reason != "" {
		return failf(kerr.UnsupportedVersion, "%s need metadata.version %s. %s", what, metadata.LevelName(level), reason)
	}
	return nil
}

// readFeatures copies the feature ranges from a registration. It rejects a node that doesn't
// support the finalized levels, because it would misinterpret the other nodes' data.
func (p *Plan) readFeatures(req *kmsg.BrokerRegistrationRequest, broker *metadata.Broker) *kerr.Error {
	if len(req.Features) > maxFeatures {
		return kerr.InvalidRegistration
	}
	for _, f := range req.Features {
		broker.Features = append(broker.Features, metadata.FeatureRange{Name: f.Name, Min: f.MinSupportedVersion, Max: f.MaxSupportedVersion})
	}
	for name, level := range p.Image().Features {
		if !broker.Supports(name, level) {
			return kerr.UnsupportedVersion
		}
	}
	if !broker.Supports(metadata.MetadataVersion, p.Image().Level()) {
		return kerr.UnsupportedVersion
	}
	return nil
}

// maxFeatures limits the number of features in a registration.
const maxFeatures = 64
