package api

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/config"
	"odradek/broker/metadata"
	"odradek/broker/protocol/topicname"
)

// describedGroupsMax limits the groups of a DescribeConfigs request. Unlike a topic, a group need
// not exist to get a description, which is several hundred times as large as its name.
const describedGroupsMax = 10_000

// DescribeConfigs, key 32, versions 1 to 4, returns the configuration of topics, groups, client
// metrics subscriptions, this broker and its loggers, and the cluster-wide broker defaults.
//
//	v1  synonyms, which show the value at each layer (KIP-226)
//	v3  types and documentation (KIP-569)
func (h *Handler) describeConfigs(_ context.Context, c call, req *kmsg.DescribeConfigsRequest) *kmsg.DescribeConfigsResponse {
	resp := kmsg.NewPtrDescribeConfigsResponse()
	img := h.Controller.Image()
	// Ignore duplicate resources. Otherwise a small request could get a huge response by naming a
	// resource many times.
	seen := make(map[metadata.ConfigResource]bool, len(req.Resources))
	groups := 0
	for i := range req.Resources {
		requested := &req.Resources[i]
		if resource := (metadata.ConfigResource{Type: int8(requested.ResourceType), Name: requested.ResourceName}); seen[resource] {
			continue
		} else {
			seen[resource] = true
		}
		result := kmsg.NewDescribeConfigsResponseResource()
		result.ResourceType, result.ResourceName = requested.ResourceType, requested.ResourceName
		noText := ""
		result.ErrorMessage = &noText
		var entries []config.Entry
		var err error
		if requested.ResourceType == kmsg.ConfigResourceTypeGroupConfig {
			if groups++; groups > describedGroupsMax {
				err = configErrorf(kerr.InvalidRequest, "A request can describe at most %d groups", describedGroupsMax)
			}
		}
		if err == nil {
			entries, err = h.entriesOf(c, img, requested)
		}
		if err != nil {
			result.ErrorCode, result.ErrorMessage = codeOf(err), configMessage(err)
		} else {
			entries = append(entries, notesOf(img, requested)...)
		}
		for _, entry := range entries {
			if len(requested.ConfigNames) == 0 || slices.Contains(requested.ConfigNames, entry.Key.Name) {
				result.Configs = append(result.Configs, encodeConfigEntry(req, entry))
			}
		}
		resp.Resources = append(resp.Resources, result)
	}
	return resp
}

// configError is a Kafka error with a custom message.
type configError struct {
	kind *kerr.Error
	text string
}

func (e configError) Error() string { return e.text }
func (e configError) Unwrap() error { return e.kind }

func configErrorf(kind *kerr.Error, format string, args ...any) error {
	return configError{kind, fmt.Sprintf(format, args...)}
}

func configMessage(err error) *string {
	if e, ok := err.(configError); ok {
		return &e.text
	}
	return messageOf(err)
}

func (h *Handler) entriesOf(c call, img *metadata.Image, requested *kmsg.DescribeConfigsRequestResource) ([]config.Entry, error) {
	name := requested.ResourceName
	switch requested.ResourceType {
	case kmsg.ConfigResourceTypeTopic:
		switch {
		case !h.authorizeTopic(c, OpDescribeConfigs, name):
			return nil, kerr.TopicAuthorizationFailed
		case !topicname.Valid(name):
			return nil, configErrorf(kerr.InvalidTopicException, "Topic name is invalid: %q", name)
		case img.Topic(name) == nil:
			return nil, kerr.UnknownTopicOrPartition
		}
		return h.layers(img).DescribeTopic(img.TopicConfig(name)), nil
	case kmsg.ConfigResourceTypeBroker:
		if !h.authorizeCluster(c, OpDescribeConfigs) {
			return nil, kerr.ClusterAuthorizationFailed
		}
		if name == "" {
			return h.layers(img).DescribeCluster(), nil
		}
		if err := h.checkOwnID(name); err != nil {
			return nil, err
		}
		return withBrokerID(withReplicationFactor(h.layers(img).DescribeBroker(), h.defaultReplicationFactor(img))), nil
	case kmsg.ConfigResourceTypeBrokerLogger:
		return h.describeLoggers(c, name)
	case kmsg.ConfigResourceTypeGroupConfig:
		switch {
		case !h.authorizeGroup(c, OpDescribeConfigs, name):
			return nil, kerr.GroupAuthorizationFailed
		case name == "":
			return nil, configErrorf(kerr.InvalidRequest, "Group name must not be empty")
		}
		return h.layers(img).DescribeGroup(img.Config(metadata.ConfigResource{Type: metadata.ResourceGroup, Name: name})), nil
	case kmsg.ConfigResourceTypeClientMetrics:
		switch {
		case !h.authorizeCluster(c, OpDescribeConfigs):
			return nil, kerr.ClusterAuthorizationFailed
		case name == "":
			return nil, configErrorf(kerr.InvalidRequest, "Client metrics subscription name must not be empty")
		}
		return config.DescribeClientMetrics(img.Config(metadata.ConfigResource{Type: metadata.ResourceClientMetrics, Name: name})), nil
	}
	return nil, configErrorf(kerr.InvalidRequest, "Unsupported resource type: %d", requested.ResourceType)
}

// withReplicationFactor describes the default of default.replication.factor, which depends on the
// cluster, as factor.
func withReplicationFactor(entries []config.Entry, factor int16) []config.Entry {
	entry := &entries[slices.IndexFunc(entries, func(e config.Entry) bool { return e.Key.Name == "default.replication.factor" })]
	if entry.Source == config.SourceDefault {
		entry.Value = strconv.Itoa(int(factor))
		entry.Synonyms[0].Value = entry.Value
	}
	return entries
}

// withBrokerID describes node.id under its old name too, as Kafka does.
func withBrokerID(entries []config.Entry) []config.Entry {
	entry := entries[slices.IndexFunc(entries, func(e config.Entry) bool { return e.Key.Name == "node.id" })]
	key := *entry.Key
	key.Name, entry.Key = "broker.id", &key
	return append(entries, entry)
}

// notesOf describes the notes that a request asks for by name. Notes are internal configuration
// keys in which tools store state, such as whether a topic is pinned (see config.Notes).
func notesOf(img *metadata.Image, requested *kmsg.DescribeConfigsRequestResource) []config.Entry {
	set := img.Config(metadata.ConfigResource{Type: int8(requested.ResourceType), Name: requested.ResourceName})
	switch {
	case requested.ResourceType == kmsg.ConfigResourceTypeTopic:
		return config.DescribeNotes(config.ScopeTopic, config.SourceTopic, set, requested.ConfigNames)
	case requested.ResourceType == kmsg.ConfigResourceTypeGroupConfig:
		return config.DescribeNotes(config.ScopeGroup, config.SourceGroup, set, requested.ConfigNames)
	case requested.ResourceType != kmsg.ConfigResourceTypeBroker:
		return nil
	case requested.ResourceName == "":
		return config.DescribeNotes(config.ScopeBroker, config.SourceCluster, set, requested.ConfigNames)
	}
	return config.DescribeNotes(config.ScopeBroker, config.SourceBroker, set, requested.ConfigNames)
}

// checkOwnID rejects a resource name other than this node's ID, because only a node itself knows
// its static configuration.
func (h *Handler) checkOwnID(name string) error {
	id, err := strconv.ParseInt(name, 10, 32)
	switch {
	case err != nil:
		return configErrorf(kerr.InvalidRequest, "Broker id must be an integer, but it is: %s", name)
	case int32(id) != h.NodeID:
		return configErrorf(kerr.InvalidRequest, "Unexpected broker id, expected %d, but received %s", h.NodeID, name)
	}
	return nil
}

func encodeConfigEntry(req *kmsg.DescribeConfigsRequest, entry config.Entry) kmsg.DescribeConfigsResponseResourceConfig {
	result := kmsg.NewDescribeConfigsResponseResourceConfig()
	result.Name, result.Value = entry.Key.Name, entryValue(entry)
	result.ReadOnly, result.IsSensitive = entry.ReadOnly, entry.Key.Sensitive()
	result.Source, result.ConfigType = kmsg.ConfigSource(entry.Source), kmsg.ConfigType(entry.Key.Type)
	if req.IncludeDocumentation {
		result.Documentation = &entry.Key.Doc
	}
	if req.IncludeSynonyms {
		for _, s := range entry.Synonyms {
			synonym := kmsg.NewDescribeConfigsResponseResourceConfigConfigSynonym()
			synonym.Name, synonym.Source = s.Name, kmsg.ConfigSource(s.Source)
			if !s.Null {
				synonym.Value = &s.Value
			}
			result.ConfigSynonyms = append(result.ConfigSynonyms, synonym)
		}
	}
	return result
}
