package mirror

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/config"
	"odradek/internal/admin/topicinfo"
)

// CheckChanges checks a user's changes to the settings of a topic, which may be a mirror. It returns
// an error if a running mirror would revert them, and a warning if a later one would.
func CheckChanges(ctx context.Context, client *kgo.Client, topic string, changes []kadm.AlterConfig) (warning string, err error) {
	described, _ := describeSettings(ctx, client, []string{topic}) // The change itself reports a failure.
	current := described[topic].Configs
	source := valueOf(current, config.MirrorSource)
	if source == "" || slices.ContainsFunc(changes, func(c kadm.AlterConfig) bool { return c.Name == config.MirrorSource }) {
		return "", nil
	}
	var keys []string
	for _, c := range changes {
		differs := isSetOnTopic(current, c.Name)
		if c.Value != nil {
			differs = !topicinfo.SameValue(*c.Value, valueOf(current, c.Name))
		}
		if differs && CopiesKey(c.Name) {
			keys = append(keys, c.Name)
		}
	}
	if len(keys) == 0 {
		return "", nil
	}
	reports, _ := ReadReports(ctx, client, map[string]string{topic: source}) // Without them, a warning remains.
	if slices.ContainsFunc(reports, func(r Report) bool { return r.hasSource(time.Now()) }) {
		return "", fmt.Errorf("topic %s is a mirror, so the source's settings would replace %s within seconds: "+
			"make the change at the source, or promote the topic first", topic, strings.Join(keys, ", "))
	}
	return fmt.Sprintf("Topic %s is a mirror. If it is copied again before it is promoted, the source's settings replace %s, "+
		"and it loses the records that the source has deleted.", topic, strings.Join(keys, ", ")), nil
}

// CopiesKey reports whether a mirror topic gets the value of a key from its source.
func CopiesKey(key string) bool {
	return !isMirrorKey(key) && omissionReason(key, "", math.MaxInt) == ""
}

// isSetOnTopic reports whether a topic has its own value for a key.
func isSetOnTopic(settings []kadm.Config, key string) bool {
	return slices.ContainsFunc(settings, func(c kadm.Config) bool { return c.Key == key && c.Source == kmsg.ConfigSourceDynamicTopicConfig })
}

// reportReplaced names the values of a mirror topic that changes have replaced. A user may have set
// them with a tool that does not call CheckChanges.
func (l *Link) reportReplaced(topic string, before []kadm.Config, changes []kadm.AlterConfig) {
	for _, c := range changes {
		if isSetOnTopic(before, c.Name) {
			l.notify("topic %s: %s=%s was replaced, because a mirror has the settings of its source", topic, c.Name, valueOf(before, c.Name))
		}
	}
}
