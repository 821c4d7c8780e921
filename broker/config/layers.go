package config

// Source is the layer that a value comes from, numbered as in DescribeConfigs' ConfigSource field
// (KIP-226).
type Source int8

// The layers, in order of precedence.
const (
	SourceTopic   Source = 1 // DYNAMIC_TOPIC_CONFIG
	SourceBroker  Source = 2 // DYNAMIC_BROKER_CONFIG
	SourceCluster Source = 3 // DYNAMIC_DEFAULT_BROKER_CONFIG
	SourceStatic  Source = 4 // STATIC_BROKER_CONFIG
	SourceDefault Source = 5 // DEFAULT_CONFIG
	SourceGroup   Source = 8 // GROUP_CONFIG

	SourceLogger        Source = 6 // DYNAMIC_BROKER_LOGGER_CONFIG
	SourceClientMetrics Source = 7 // CLIENT_METRICS_CONFIG
)

// Layers are the settings through which a value is resolved. Each map holds values as text, and may
// be nil. Invalid values are treated as unset: they were validated when they were accepted, so they
// can only come from another release, and must not keep a node from starting.
type Layers struct {
	Broker  map[string]string // set for one broker
	Cluster map[string]string // set for all brokers
	Static  map[string]string // in the broker's properties

	resolved map[string]bool // the keys of Static that have text from a config provider
}

// broker returns the value that the layers set for a broker key, or nil if none does.
func (l Layers) broker(k *Key) any {
	for i, layer := range [...]map[string]string{l.Broker, l.Cluster, l.Static} {
		if !l.applies(k, SourceBroker+Source(i)) {
			continue
		}
		if text, set := layer[k.Name]; set {
			if value, err := k.parse(text); err == nil {
				return value
			}
		}
	}
	return nil
}

// brokerValue resolves a broker key, including its default. It returns nil for null.
func (l Layers) brokerValue(k *Key) any {
	if value := l.broker(k); value != nil {
		return value
	}
	return k.defaultValue()
}

func (k *Key) defaultValue() any {
	if k.Null {
		return nil
	}
	value, why := parseAs(k.Type, k.Default)
	if why != "" {
		panic("config: bad default of " + k.Name + ": " + why)
	}
	return value
}

// topicValue resolves a topic or group key from the resource's own settings, then its broker
// fallbacks, then its default.
func (l Layers) topicValue(k *Key, topic map[string]string) any {
	if text, set := topic[k.Name]; set {
		if value, err := k.parse(text); err == nil {
			return value
		}
	}
	for _, fallback := range k.Fallbacks {
		value := l.brokerValue(brokerIndex[fallback.Name])
		if number, isNumber := value.(int64); isNumber && number > 0 {
			value = number * fallback.Factor // a negative value means "no limit" in any unit
		}
		if value != nil {
			return value
		}
	}
	return k.defaultValue()
}

// isSet reports whether a topic key, or one of its broker fallbacks, has an explicit value.
func (l Layers) isSet(k *Key, topic map[string]string) bool {
	if _, set := topic[k.Name]; set {
		return true
	}
	for _, fallback := range k.Fallbacks {
		if l.broker(brokerIndex[fallback.Name]) != nil {
			return true
		}
	}
	return false
}
