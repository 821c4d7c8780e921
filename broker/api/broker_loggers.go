package api

import (
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/config"
	"odradek/broker/loggers"
	"odradek/broker/protocol/changes"
)

// describeLoggers describes the levels of this node's loggers (KIP-412).
func (h *Handler) describeLoggers(c call, node string) (entries []config.Entry, err error) {
	switch {
	case !h.authorizeCluster(c, OpDescribeConfigs):
		return nil, kerr.ClusterAuthorizationFailed
	case node == "":
		return nil, configErrorf(kerr.InvalidRequest, "Broker id must not be empty")
	}
	if err := h.checkOwnID(node); err != nil {
		return nil, err
	}
	for _, name := range h.Loggers.Names() {
		key := &config.Key{Name: name, Doc: "The least severe level that this component logs."}
		entries = append(entries, config.Entry{Key: key, Value: h.Loggers.Level(name), Source: config.SourceLogger})
	}
	return entries, nil
}

// alterLoggers changes this node's log levels, applying either all changes or none. The levels do
// not survive a restart.
func (h *Handler) alterLoggers(c call, r kmsg.IncrementalAlterConfigsRequestResource, validateOnly bool) error {
	if err := checkNames(r.Configs); err != nil {
		return err
	}
	if !h.authorizeCluster(c, OpAlterConfigs) {
		return kerr.ClusterAuthorizationFailed
	}
	if err := h.checkOwnID(r.ResourceName); err != nil {
		return err
	}
	for _, change := range r.Configs {
		if err := h.checkLevel(change); err != nil {
			return err
		}
	}
	if validateOnly {
		return nil
	}
	for _, change := range r.Configs {
		old := h.Loggers.Level(change.Name)
		if change.Op == kmsg.IncrementalAlterConfigOpDelete {
			h.Loggers.Unset(change.Name)
		} else {
			h.Loggers.SetLevel(change.Name, *change.Value)
		}
		h.Logger.Warn("log level changed", "logger", change.Name, "level", h.Loggers.Level(change.Name))
		item := changes.Item{Key: change.Name, Old: &old, New: new(h.Loggers.Level(change.Name))}
		h.Record(changes.Change{Actor: c.actor(), Action: changes.SetLogLevel, Kind: changes.Broker, Name: r.ResourceName, Items: []changes.Item{item}})
	}
	return nil
}

// checkNames rejects duplicate keys, and null values in operations that need a value.
func checkNames(changes []kmsg.IncrementalAlterConfigsRequestResourceConfig) error {
	seen := map[string]bool{}
	var without []string
	for _, change := range changes {
		if seen[change.Name] {
			return configErrorf(kerr.InvalidRequest, "Error due to duplicate config keys")
		}
		seen[change.Name] = true
		if change.Value == nil && change.Op != kmsg.IncrementalAlterConfigOpDelete {
			without = append(without, change.Name)
		}
	}
	if len(without) > 0 {
		return configErrorf(kerr.InvalidRequest, "Null value not supported for : %s", strings.Join(without, ", "))
	}
	return nil
}

func (h *Handler) checkLevel(change kmsg.IncrementalAlterConfigsRequestResourceConfig) error {
	isSet := change.Op == kmsg.IncrementalAlterConfigOpSet
	if !isSet && change.Op != kmsg.IncrementalAlterConfigOpDelete {
		return configErrorf(kerr.InvalidRequest, "%s operation is not allowed for the BROKER_LOGGER resource", strings.ToUpper(change.Op.String()))
	}
	known := loggers.Levels()
	switch {
	case !h.Loggers.Has(change.Name):
		return configErrorf(kerr.InvalidConfig, "Logger %s does not exist!", change.Name)
	case isSet && !slices.Contains(known, *change.Value):
		return configErrorf(kerr.InvalidConfig, "Cannot set the log level of %s to %s as it is not a supported log level. Valid log levels are %s",
			change.Name, *change.Value, strings.Join(known, ", "))
	case !isSet && change.Name == loggers.Root:
		return configErrorf(kerr.InvalidRequest, "Removing the log level of the root logger is not allowed")
	}
	return nil
}
