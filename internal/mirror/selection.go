package mirror

import (
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/internal/admin/groups"
	"odradek/internal/admin/topicinfo"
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
	lists        selectionLists
}

// selectionLists are the arguments of NewSelection.
type selectionLists struct {
	Topics  string `json:"topics"`
	Exclude string `json:"exclude"`
	Groups  string `json:"groups"`
}

// NewSelection parses the lists. An empty list matches nothing.
func NewSelection(topics, exclude, groupList string) (s Selection, err error) {
	for _, list := range []struct {
		flag, text string
		to         **regexp.Regexp
	}{{"topics", topics, &s.topics}, {"exclude", exclude, &s.exclude}, {"groups", groupList, &s.groups}} {
		if *list.to, err = wholeNames(list.text); err != nil {
			return s, fmt.Errorf("--%s %q: %w", list.flag, list.text, err)
		}
	}
	for entry := range strings.SplitSeq(groupList, ",") {
		if name := plainName(entry); name != "" {
			s.namedGroups = append(s.namedGroups, name)
		}
	}
	s.topicEntries, s.lists = strings.Split(topics, ","), selectionLists{topics, exclude, groupList}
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
// are. The receipts of a dead-letter topic are selected with it.
func (s Selection) Topic(name string) bool {
	queue, isReceipts := strings.CutSuffix(name, topicinfo.ReceiptsSuffix)
	return (matches(s.topics, name) || isReceipts && s.Topic(queue)) && !matches(s.exclude, name) && !strings.HasPrefix(name, "__") && !strings.HasPrefix(name, transact.StatePrefix)
}

// Unmatched returns the entries of the list of topics that are probably mistakes, given the selected
// topics that exist: the plain names that select nothing and are not excluded. If no topic is selected
// at all, it returns every entry, unless the selection is the default.
func (s Selection) Unmatched(selected []string) (entries []string) {
	if len(selected) == 0 && (s.exclude != nil || !slices.Equal(s.topicEntries, []string{".*"})) {
		return s.topicEntries
	}
	for _, entry := range s.topicEntries {
		name := plainName(entry)
		if name == "" || matches(s.exclude, name) {
			continue
		}
		if pattern, _ := wholeNames(entry); !slices.ContainsFunc(selected, pattern.MatchString) { // NewSelection has checked the error
			entries = append(entries, name)
		}
	}
	return entries
}

// CheckSource returns an error if some entries are [Selection.Unmatched] among the source's selected topics.
func (s Selection) CheckSource(selected []string) error {
	if entries := s.Unmatched(selected); len(entries) > 0 {
		return permanentf("the source has no topic to mirror for %q: it does not exist, is internal or excluded, or the user may not describe it", strings.Join(entries, ","))
	}
	return nil
}

// Group reports whether the positions of a group are copied.
func (s Selection) Group(name string) bool { return matches(s.groups, name) }

// checkNamedGroups returns an error if the selection names groups of which the source has neither
// offsets nor ACLs. A name is useful without offsets, because it gets the ACLs that apply to it.
func (l *Link) checkNamedGroups(ctx context.Context) error {
	if len(l.options.Selection.namedGroups) == 0 {
		return nil
	}
	listed, err := groups.ListByID(ctx, l.sourceClient)
	if err != nil {
		return fmt.Errorf("groups of the source: %w", err)
	}
	rules, err := describeACLs(ctx, l.sourceClient)
	if err != nil && !isPermanent(err) {
		return fmt.Errorf("ACLs of the source: %w", err)
	}
	var unknown []string
	for _, name := range l.options.Selection.namedGroups {
		if pattern, _ := wholeNames(name); slices.ContainsFunc(slices.Collect(maps.Keys(listed)), pattern.MatchString) { // NewSelection has checked the error
			continue
		}
		if slices.ContainsFunc(sortedRules(rules), func(r rule) bool { return r.appliesToGroup(name) }) {
			l.notify("group %s does not exist on the source, so only ACLs are copied for it", name)
		} else {
			unknown = append(unknown, name)
		}
	}
	if len(unknown) > 0 {
		return permanentf("the source has no group %s, or the user may not describe it", strings.Join(unknown, ", "))
	}
	return nil
}

func (r rule) appliesToGroup(name string) bool {
	prefixed := r.pattern == kmsg.ACLResourcePatternTypePrefixed
	return r.resource == kmsg.ACLResourceTypeGroup && (r.name == name || prefixed && strings.HasPrefix(name, r.name) || !prefixed && r.name == "*")
}
