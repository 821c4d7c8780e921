package oauth

import (
	"fmt"
	"slices"
	"strings"

	"odradek/broker/base/strset"
)

// groupsMax limits the groups in a token, because every authorization looks up each of them.
const groupsMax = 500

// groupsOf returns the groups in a token's claim, which is a list of names or a string of names
// separated by commas. Such a string also counts as one name, because some providers send a user's
// only group without a list, and LDAP names contain commas. Deny rules apply to any other way to
// split it as well (strset.Joined). Providers omit the claim for a user without groups. A token whose
// groups can't all be read is an error, because a deny rule may apply to one of the others.
func groupsOf(claims map[string]any, path string) (strset.Set, error) {
	if path == "" {
		return strset.Set{}, nil
	}
	if isStoredElsewhere(claims, path) {
		return strset.Set{}, fmt.Errorf("the identity provider left the claim %s out of the token, as it does if a user has too many groups", path)
	}
	var names []string
	var unsplit string
	switch value := lookUp(claims, path).(type) {
	case nil:
	case string:
		for name := range strings.SplitSeq(value, ",") {
			names = append(names, strings.TrimSpace(name))
		}
		if joinsLDAPNames(names) {
			return strset.Set{}, fmt.Errorf("the token's claim %s joins several LDAP names with commas: have the identity provider send a list", path)
		}
		unsplit = strings.TrimSpace(value)
	case []any:
		for _, element := range value {
			name, ok := element.(string)
			if !ok {
				return strset.Set{}, fmt.Errorf("the token's claim %s has an element that is not a string", path)
			}
			names = append(names, name)
		}
	default:
		return strset.Set{}, fmt.Errorf("the token's claim %s is neither a list nor a string", path)
	}
	names = slices.DeleteFunc(names, func(name string) bool { return name == "" })
	if len(names) > groupsMax {
		return strset.Set{}, fmt.Errorf("the token's claim %s has %d groups, and at most %d are allowed", path, len(names), groupsMax)
	}
	if strings.Contains(unsplit, ",") {
		names = append(names, unsplit, strset.Joined(unsplit))
	}
	return strset.Of(names...), nil
}

// joinsLDAPNames reports whether the parts of a string belong to more than one distinguished name, as
// in CN=a,OU=x,CN=b,OU=x. The first attribute type then returns after another one.
func joinsLDAPNames(parts []string) bool {
	var types []string
	for _, part := range parts {
		if attribute, _, found := strings.Cut(part, "="); found {
			types = append(types, strings.ToLower(attribute))
		}
	}
	types = slices.Compact(types)
	return len(types) > 1 && slices.Contains(types[1:], types[0])
}

// isStoredElsewhere reports whether a token has only a reference in place of a claim (OpenID Connect
// Core, section 5.6.2), or the flag hasgroups, with which Microsoft Entra replaces the claim groups.
func isStoredElsewhere(claims map[string]any, path string) bool {
	references, _ := claims["_claim_names"].(map[string]any)
	for name := range references {
		if strings.HasPrefix(path+".", name+".") {
			return true
		}
	}
	flag := claims["hasgroups"]
	return path == "groups" && (flag == true || flag == "true")
}

// lookUp returns the value at a path such as realm_access.roles, or nil. A claim's own name may
// contain dots, as https://example.com/roles does, so the longest name that leads to a value is used.
func lookUp(object map[string]any, path string) any {
	if value, found := object[path]; found {
		return value
	}
	for dot := strings.LastIndex(path, "."); dot >= 0; dot = strings.LastIndex(path[:dot], ".") {
		inner, _ := object[path[:dot]].(map[string]any)
		if inner == nil {
			continue
		}
		if value := lookUp(inner, path[dot+1:]); value != nil {
			return value
		}
	}
	return nil
}
