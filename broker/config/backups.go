package config

import (
	"path"
	"slices"
	"strconv"
	"strings"
)

// The broker keys that decide which topics have their records in backups.
const (
	BackupAllTopics     = "remote.backup.all.topics.enable"
	BackupExcludeTopics = "remote.backup.exclude.topics"
)

var backupScopeKeys = []Key{
	{Name: BackupAllTopics, Type: Boolean, Default: "false", Importance: High, Agreement: OfLeader, Dynamic: true, WhenSet: true,
		Doc: "Makes each backup first set remote.storage.enable=true for every topic that lacks that key, except internal and excluded ones. Not one of Kafka's keys."},
	{Name: BackupExcludeTopics, Type: List, Default: "", Rule: topicPatternsRule, Importance: Medium, Agreement: OfLeader, Dynamic: true, WhenSet: true,
		Doc: "Topics whose records a backup may lack. A backup fails if any other topic has records that are not being uploaded. Not one of Kafka's keys."},
}

// BacksUpAllTopics returns the value of BackupAllTopics.
func (l Layers) BacksUpAllTopics() bool { return l.brokerValue(brokerIndex[BackupAllTopics]).(bool) }

// ExcludedFromBackups returns the value of BackupExcludeTopics.
func (l Layers) ExcludedFromBackups() TopicPatterns {
	patterns, _ := l.brokerValue(brokerIndex[BackupExcludeTopics]).([]string)
	return patterns
}

// TopicPatterns holds topic names, in which * stands for any characters.
type TopicPatterns []string

// Match reports whether any of the patterns matches the whole name.
func (p TopicPatterns) Match(topic string) bool {
	return slices.ContainsFunc(p, func(pattern string) bool {
		matches, _ := path.Match(pattern, topic) // a malformed pattern matches nothing
		return matches
	})
}

var topicPatternsRule = Rule{"topic names, with * for any characters", func(value any) string {
	const allowed = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-*"
	for _, pattern := range value.([]string) {
		if strings.Trim(pattern, allowed) != "" {
			return strconv.Quote(pattern) + " may contain only letters, digits, '.', '_', '-' and '*'"
		}
	}
	return ""
}}
