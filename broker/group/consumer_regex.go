package group

import (
	"context"
	"maps"
	"regexp"
	"regexp/syntax"
	"slices"
	"time"

	"odradek/broker/base/aging"
	"odradek/broker/base/pattern"
	"odradek/broker/metadata"
)

// regexCache lets a consumer group update the topics that its regular expressions match without
// scanning all topic names. It is derived from the cluster metadata and is not stored in the log.
// With the zero value, the next heartbeat scans all topic names.
type regexCache struct {
	// matchers holds the matcher of each regular expression. Invariant: each matcher reflects the
	// topic changes up to topicsVersion.
	matchers map[string]*matcher
	// topicsVersion and aclVersion are the values of Machine.changes.version and Machine.aclVersion
	// at the last refresh.
	topicsVersion, aclVersion uint64
	// reauthorizeAt is when the matching topics are authorized again, even if no ACL has changed.
	reauthorizeAt time.Time
}

// matcher is a compiled expression with the topics that it matches, regardless of permissions.
type matcher struct {
	re    *regexp.Regexp // nil if the expression is invalid, in which case nothing matches
	size  int            // the approximate number of instructions of re
	names []string       // sorted
}

// newMatcher compiles an expression and finds all topics whose entire name matches it. The result is
// incomplete if ctx is done.
func newMatcher(ctx context.Context, img *metadata.Image, expression string) *matcher {
	re, size, err := pattern.CompileWhole(expression)
	if err != nil {
		return &matcher{}
	}
	m := &matcher{re: re, size: size}
	for name := range img.TopicNames("") {
		if ctx.Err() == nil && re.MatchString(name) {
			m.names = append(m.names, name)
		}
	}
	return m
}

// update applies the topic changes after version to m.names, and reports whether any changed topic
// matches the expression. The change log must reach back to version.
func (m *matcher) update(img *metadata.Image, changes *changeLog, version uint64) bool {
	names, _ := changes.since(version)
	var changed []string
	for name := range names {
		if m.re != nil && m.re.MatchString(name) {
			changed = append(changed, name)
		}
	}
	if len(changed) == 0 {
		return false
	}
	m.names = slices.DeleteFunc(sortedTopics(append(m.names, changed...)), func(name string) bool { return img.Topic(name) == nil })
	return true
}

// refreshRegexes resolves the member's regular expression if it is new to the group. It also
// updates the group's other expressions if topics or ACLs have changed. It does nothing for a
// member that uses the classic protocol, because such a request has no function to authorize
// topics.
//
// Kafka resolves expressions in the background and responds to heartbeats without waiting for the
// result. Here a member that subscribes gets its partitions with the first response.
func (b *beat) refreshRegexes() {
	if b.classic != nil {
		return
	}
	cache, changes := &b.c.regexCache, &b.m.changes
	reauthorize := cache.aclVersion != b.m.aclVersion || aging.ReauthorizeInterval.ReachedIf(!cache.reauthorizeAt.After(b.now))
	if reauthorize {
		cache.aclVersion, cache.reauthorizeAt = b.m.aclVersion, b.now.Add(aging.ReauthorizeInterval.Value())
	}
	if reauthorize || cache.topicsVersion != changes.version {
		if _, complete := changes.since(cache.topicsVersion); !complete {
			cache.matchers = nil
			b.dropUnusedRegexes(sortedKeys(b.c.regexes))
		}
		for _, expression := range slices.Sorted(slices.Values(b.regexUsers.keys())) {
			if m := cache.matchers[expression]; m == nil || m.update(b.img, changes, cache.topicsVersion) || reauthorize {
				b.resolve(expression)
			}
		}
		cache.topicsVersion = changes.version
	}
	if _, known := b.resolved(b.member.regex); !known && b.member.regex != "" {
		b.resolve(b.member.regex)
	}
}

// resolve finds the topics that match an expression and that the client may describe. It writes a
// record if the result has changed.
func (b *beat) resolve(expression string) {
	cache := &b.c.regexCache
	if cache.matchers == nil {
		cache.matchers = map[string]*matcher{}
	}
	switch scanned := b.scanned[expression]; {
	case cache.matchers[expression] != nil:
	case scanned.matcher != nil:
		scanned.update(b.img, &b.m.changes, scanned.version)
		cache.matchers[expression] = scanned.matcher
	default:
		cache.matchers[expression] = newMatcher(context.Background(), b.img, expression)
	}
	topics := slices.Clone(cache.matchers[expression].names)
	if b.authorized != nil {
		topics = slices.DeleteFunc(topics, func(topic string) bool { return !b.authorized(topic) })
	}
	before, known := b.resolved(expression)
	if known && slices.Equal(before.topics, topics) {
		return
	}
	r := regularExpression{topics: topics, version: int64(b.img.Version), atMs: b.now.UnixMilli()}
	b.setRegex(expression, &r)
	b.write(consumerRegexRecord(b.g.id, expression, r))
}

// dropUnusedRegexes deletes those of the given expressions that no member uses.
func (b *beat) dropUnusedRegexes(expressions []string) {
	for _, expression := range expressions {
		if _, known := b.resolved(expression); known && !b.regexUsers.has(expression) {
			b.setRegex(expression, nil)
			b.write(tombstone(key(keyConsumerRegex, b.g.id, expression)))
		}
	}
}

// resolved returns the topics that an expression matches, including the changes in b.records. known
// is false if the expression has not been resolved.
func (b *beat) resolved(expression string) (r regularExpression, known bool) {
	switch pending, changed := b.regexChanges[expression]; {
	case !changed:
		r, known = b.c.regexes[expression]
	case pending != nil:
		r, known = *pending, true
	}
	return r, known
}

// setRegex changes an expression in the beat's view of the group; nil deletes it.
func (b *beat) setRegex(expression string, r *regularExpression) {
	if b.regexChanges == nil {
		b.regexChanges = map[string]*regularExpression{}
	}
	before, _ := b.resolved(expression)
	b.regexChanges[expression] = r
	after, _ := b.resolved(expression)
	b.topics.replace(before.topics, after.topics)
}

// allRegexes returns the group's expressions as they will be after the beat's records.
func (b *beat) allRegexes() map[string]regularExpression {
	all := maps.Clone(b.c.regexes)
	for expression := range b.regexChanges {
		all[expression], _ = b.resolved(expression)
	}
	return all
}

// regexErrorText returns RE2's description of a syntax error.
func regexErrorText(err error) string {
	if e, ok := err.(*syntax.Error); ok {
		return e.Code.String()
	}
	return err.Error()
}
