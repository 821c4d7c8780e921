package config

import (
	"sort"
	"time"
)

// Type is the type of a key's value, numbered as in DescribeConfigs' ConfigType field (KIP-569).
type Type int8

// The types of values. A List is comma-separated; a Class is a string that names code; a Password
// is never shown.
const (
	Boolean  Type = 1
	String   Type = 2
	Int      Type = 3
	Short    Type = 4
	Long     Type = 5
	Double   Type = 6
	List     Type = 7
	Class    Type = 8
	Password Type = 9
)

// String is Kafka's name of the type, as its error messages use it.
func (t Type) String() string {
	names := [...]string{"UNKNOWN", "BOOLEAN", "STRING", "INT", "SHORT", "LONG", "DOUBLE", "LIST", "CLASS", "PASSWORD"}
	if t < 0 || int(t) >= len(names) {
		return names[0]
	}
	return names[t]
}

// Importance indicates how likely an operator is to need a key.
type Importance int8

// The degrees of importance.
const (
	Low Importance = iota
	Medium
	High
)

// Scope is the kind of resource that a key configures: a broker, topic, group or client metrics
// subscription.
type Scope int8

// The scopes. A Dynamic broker key may be set for one node, or for all of them (the resource with
// an empty name).
const (
	ScopeBroker Scope = iota
	ScopeTopic
	ScopeGroup
	ScopeClientMetrics
)

// Key describes one configuration key.
type Key struct {
	Name string
	Type Type
	// Default is the text of the value that applies if no layer sets one. Null means that there is
	// no default.
	Default string
	Null    bool
	// Rule limits the values beyond their type; the zero Rule allows all.
	Rule       Rule
	Importance Importance
	Scope      Scope
	// Dynamic keys take effect while a node runs. The others are read only at startup, and cannot
	// be set by request.
	Dynamic bool
	// OneNode keys can be set dynamically for a single node, but not cluster-wide.
	OneNode bool
	// Inert keys are validated but have no effect, so setting one causes a warning.
	Inert bool
	// Internal keys work when set, but DescribeConfigs does not list them. Those whose name starts
	// with "internal." are for tests, simulations and the broker's own state, and are also left out
	// of the documentation.
	Internal bool
	// WhenSet keys are listed by DescribeConfigs only if they are set.
	WhenSet bool
	// Bounds, for a group key, names the broker keys that hold its minimum and maximum.
	Bounds [2]string
	// Agreement, for a broker key, is whether nodes may have different values.
	Agreement Agreement
	// Field points to the struct field that receives the value; see the function table. If the
	// field is a time.Duration, the last word of the key's name gives the unit. If Never is also
	// set, a negative value means no limit.
	Field any
	Never bool
	path  []int
	unit  time.Duration
	// hidden marks a copy of a key as sensitive, because its current value may contain a secret
	// (see asHidden).
	hidden bool
	// Fallbacks, for a topic or group key, are the broker keys that supply its value if it is
	// unset, in order of precedence.
	Fallbacks []Fallback
	Doc       string
}

// Fallback is a broker key that supplies the default of a topic key. Its value is multiplied by
// Factor, for example to convert hours to milliseconds.
type Fallback struct {
	Name   string
	Factor int64
}

// Sensitive reports whether the value must never be shown.
func (k *Key) Sensitive() bool { return k.Type == Password || k.hidden }

var (
	brokerIndex = index(ScopeBroker, append(tablesOf(new(Node).sections()), topicDefaultKeys, streamsKeys, replicationLimitKeys, balancingKeys, demotionKeys, newTopicKeys, backupScopeKeys, deadLetterKeys, brokerNoteKeys, saslKeys, mechanismKeys, oauthKeys, loginKeys, initialKeys, providerKeys, sslKeys)...)
	topicIndex  = index(ScopeTopic, topicKeys, topicNoteKeys)
	groupIndex  = index(ScopeGroup, consumerGroupKeys, shareGroupKeys, deadLetterGroupKeys, streamsGroupKeys)

	clientMetricsIndex = index(ScopeClientMetrics, clientMetricsKeys)
)

func index(scope Scope, tables ...[]Key) map[string]*Key {
	byName := make(map[string]*Key)
	for _, table := range tables {
		for i := range table {
			k := &table[i]
			k.Scope = scope
			if byName[k.Name] != nil {
				panic("config: key defined twice: " + k.Name)
			}
			byName[k.Name] = k
		}
	}
	return byName
}

func indexOf(scope Scope) map[string]*Key {
	switch scope {
	case ScopeTopic:
		return topicIndex
	case ScopeGroup:
		return groupIndex
	case ScopeClientMetrics:
		return clientMetricsIndex
	}
	return brokerIndex
}

// Lookup returns the key with that name, or nil if the scope has none.
func Lookup(scope Scope, name string) *Key {
	if k := indexOf(scope)[name]; k != nil || scope != ScopeBroker {
		return k
	}
	return listenerKey(name)
}

// Keys returns all keys of a scope, sorted by name.
func Keys(scope Scope) []*Key {
	keys := make([]*Key, 0, len(indexOf(scope)))
	for _, k := range indexOf(scope) {
		keys = append(keys, k)
	}
	sort.Slice(keys, func(i, j int) bool { return keys[i].Name < keys[j].Name })
	return keys
}

// valueMax limits the size of a value that is set by request. It is the longest string in a
// response. APPEND could otherwise build a longer one.
const valueMax = 1<<15 - 1

// Check validates a setting from a request. It rejects unknown keys, keys that are not dynamic, and
// invalid values. The error wraps ErrUnknownKey, ErrReadOnly or ErrInvalidValue, and its text may
// be sent to the client.
func Check(scope Scope, name, value string) error {
	k := Lookup(scope, name)
	switch {
	case k == nil && scope == ScopeTopic:
		return &Error{Kind: ErrUnknownKey, Key: name, Text: "Unknown topic config name: " + name}
	case k == nil && scope == ScopeGroup:
		return &Error{Kind: ErrUnknownKey, Key: name, Text: "Unknown group config name: " + name}
	case k == nil && scope == ScopeClientMetrics:
		return &Error{Kind: ErrUnknownKey, Key: name, Text: "Unknown client metrics configuration: " + name}
	case scope == ScopeBroker && IsStatic(name):
		return &Error{Kind: ErrReadOnly, Key: name, Text: "Cannot update these configs dynamically: [" + name + "]"}
	case k == nil:
		return &Error{Kind: ErrUnknownKey, Key: name, Text: "Unknown broker config name: " + name}
	case scope == ScopeBroker && listenerKeys[name] != nil:
		return &Error{Kind: ErrReadOnly, Key: name, Text: "These security configs can be dynamically updated only per-listener using the listener prefix: [" + name + "]"}
	case len(value) > valueMax:
		return invalid(name, "it is longer than %d bytes", valueMax)
	}
	if err := checkDynamic(k, value); err != nil && scope == ScopeBroker {
		return err
	}
	_, err := k.parse(value)
	return err
}

// IsStatic reports whether a broker key cannot be set by request, because it is read only at
// startup or has no effect.
func IsStatic(name string) bool {
	if k := Lookup(ScopeBroker, name); k != nil {
		return !k.Dynamic
	}
	return IsKnownInert(name)
}

// HasNoEffect reports whether a key is accepted but ignored. Callers that accept such a setting
// should warn the operator.
func HasNoEffect(scope Scope, name string) bool {
	k := Lookup(scope, name)
	return k != nil && k.Inert || scope == ScopeBroker && IsCustom(name)
}
