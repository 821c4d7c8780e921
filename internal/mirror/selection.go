package mirror

import (
	"fmt"
	"regexp"
	"strings"

	"odradek/internal/mirror/transact"
)

// Selection specifies the topics and groups to mirror. Each is given as a comma-separated list of
// regular expressions that match whole names.
type Selection struct {
	topics, exclude, groups *regexp.Regexp
	// namedGroups are the entries of the list of groups that are plain names, not patterns.
	namedGroups []string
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
	for pattern := range strings.SplitSeq(groups, ",") {
		name := strings.ReplaceAll(strings.TrimSpace(pattern), `\.`, ".")
		if name != "" && !strings.ContainsAny(name, `\+*?()|[]{}^$`) {
			s.namedGroups = append(s.namedGroups, name)
		}
	}
	return s, nil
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

// Group reports whether the positions of a group are copied.
func (s Selection) Group(name string) bool { return matches(s.groups, name) }
