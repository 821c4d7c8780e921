package mirror

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"odradek/internal/mirror/transact"
)

// Selection specifies the topics and groups to mirror. Each is given as a comma-separated list of
// regular expressions that match whole names.
type Selection struct {
	topics, exclude, groups *regexp.Regexp
	// namedGroups are the entries of the list of groups that are plain names, not patterns.
	namedGroups []string
	// topicEntries are the entries of the list of topics.
	topicEntries []string
}

// NewSelection parses the lists. An empty list matches nothing.
func NewSelection(topics, exclude, groups string) (s Selection, err error) {
	for _, list := range []struct {
		flag, text string
		to         **regexp.Regexp
	}{{"topics", topics, &s.topics}, {"exclude", exclude, &s.exclude}, {"groups", groups, &s.groups}} {
		if *list.to, err = wholeNames(list.text); err != nil {
			return s, fmt.Errorf("--%s %q: %w", list.flag, list.text, err)
		}
	}
	for entry := range strings.SplitSeq(groups, ",") {
		if name := plainName(entry); name != "" {
			s.namedGroups = append(s.namedGroups, name)
		}
	}
	s.topicEntries = strings.Split(topics, ",")
	return s, nil
}

// plainName returns the name that an entry of a list is, or "" if it is a pattern.
func plainName(entry string) string {
	name := strings.ReplaceAll(strings.TrimSpace(entry), `\.`, ".")
	if strings.ContainsAny(name, `\+*?()|[]{}^$`) {
		return ""
	}
	return name
}

func wholeNames(list string) (*regexp.Regexp, error) {
	if strings.TrimSpace(list) == "" {
		return nil, nil
	}
	patterns := strings.Split(list, ",")
	for i, pattern := range patterns {
		patterns[i] = strings.TrimSpace(pattern)
		if _, err := regexp.Compile(patterns[i]); err != nil {
			return nil, err
		}
	}
	return regexp.Compile("^(?s:" + strings.Join(patterns, "|") + ")$") // a group ID may contain a newline
}

func matches(pattern *regexp.Regexp, name string) bool {
	return pattern != nil && pattern.MatchString(name)
}

// Topic reports whether a topic is mirrored. Internal topics and the state topics of mirrors never
// are.
func (s Selection) Topic(name string) bool {
	return matches(s.topics, name) && !matches(s.exclude, name) && !strings.HasPrefix(name, "__") && !strings.HasPrefix(name, transact.StatePrefix)
}

// Unmatched returns the entries of the list of topics that are probably mistakes, given the selected
// topics that exist. These are the plain names that select nothing and are not excluded, and also the
// patterns if no topic is selected at all. The default, which selects all topics, is never returned.
func (s Selection) Unmatched(selected []string) (entries []string) {
	for _, entry := range s.topicEntries {
		entry = strings.TrimSpace(entry)
		name := plainName(entry)
		if entry == "" || entry == ".*" || len(selected) > 0 && (name == "" || matches(s.exclude, name)) {
			continue
		}
		if pattern, _ := wholeNames(entry); !slices.ContainsFunc(selected, pattern.MatchString) { // NewSelection has checked the error
			entries = append(entries, entry)
		}
	}
	return entries
}

// checkSource returns an error if some entries are [Selection.Unmatched] among the source's selected topics.
func (s Selection) checkSource(selected []string) error {
	if entries := s.Unmatched(selected); len(entries) > 0 {
		return permanentf("the source has no topic to mirror for %s: it does not exist, is internal or excluded, or the user may not describe it", strings.Join(entries, ", "))
	}
	return nil
}

// Group reports whether the positions of a group are copied.
func (s Selection) Group(name string) bool { return matches(s.groups, name) }
