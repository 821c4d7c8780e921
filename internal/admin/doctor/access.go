package doctor

import (
	"slices"
	"strings"

	"odradek/broker/config"
)

// accessSetting returns the value that a node applies for a key, which may have the prefix of a
// listener and a mechanism. known is false if the node hides the value, or has no listener that uses it.
func (n *Node) accessSetting(name string) (value string, known bool) {
	names := []string{name}
	if rest, ok := strings.CutPrefix(name, "listener.name."); ok {
		listener, base, _ := strings.Cut(rest, ".")
		if !slices.ContainsFunc(elements(n.Settings["listeners"], ","), func(l string) bool { return strings.HasPrefix(strings.ToLower(l), listener+"://") }) {
			return "", false
		}
		if config.Lookup(config.ScopeBroker, base) == nil { // it starts with a mechanism
			_, base, _ = strings.Cut(base, ".")
			names = append(names, "listener.name."+listener+"."+base)
		}
		names = append(names, base)
	}
	k := config.Lookup(config.ScopeBroker, names[len(names)-1])
	if k == nil || len(n.Settings) == 0 || n.overridesEverywhere(name) {
		return "", false
	}
	value = k.Default
	for _, name := range names {
		if slices.Contains(n.Hidden, name) {
			return "", false
		}
		if own, set := n.Settings[name]; set {
			value = own
			break
		}
	}
	switch {
	case k.Type == config.List:
		value = strings.Join(elements(value, ","), ",")
	case k.Name == "super.users":
		value = strings.Join(elements(value, ";"), ";")
	}
	return value, true
}

// overridesEverywhere reports whether a key for tokens has no effect on a node, because each listener
// that accepts tokens has its own value.
func (n *Node) overridesEverywhere(name string) bool {
	if !strings.HasPrefix(name, "sasl.oauthbearer.") {
		return false
	}
	overriding := map[string]bool{}
	for key := range n.Settings {
		if rest, ok := strings.CutPrefix(key, "listener.name."); ok && strings.HasSuffix(rest, "."+name) {
			listener, _, _ := strings.Cut(rest, ".")
			overriding[listener] = true
		}
	}
	return len(overriding) > 0 && !slices.ContainsFunc(elements(n.Settings["listeners"], ","), func(l string) bool {
		listener, _, _ := strings.Cut(strings.ToLower(l), "://")
		mechanisms, _ := n.accessSetting("listener.name." + listener + ".sasl.enabled.mechanisms")
		return !overriding[listener] && strings.Contains(mechanisms, "OAUTHBEARER")
	})
}

// elements returns the sorted elements of a list.
func elements(list, separator string) (all []string) {
	for element := range strings.SplitSeq(list, separator) {
		if element = strings.TrimSpace(element); element != "" {
			all = append(all, element)
		}
	}
	slices.Sort(all)
	return all
}
