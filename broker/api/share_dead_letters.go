package api

import (
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/config"
	"odradek/broker/internal/budget"
	"odradek/broker/internal/deadletter"
	"odradek/broker/quota"
)

type configChange = kmsg.IncrementalAlterConfigsRequestResourceConfig

// authorizeDeadLetters checks the changes to a group's dead-letter queue. It returns a further
// change that makes the client the queue's owner (see package deadletter), or nil if none is needed.
func (h *Handler) authorizeDeadLetters(c call, kind kmsg.ConfigResourceType, changes []configChange) (*configChange, error) {
	if kind != kmsg.ConfigResourceTypeGroupConfig {
		return nil, nil
	}
	topic, sets, removes := "", false, false
	for _, change := range changes {
		isSet := change.Op == kmsg.IncrementalAlterConfigOpSet && change.Value != nil
		switch {
		case change.Name == config.DeadLetterOwner:
			// A restore keeps the owner. A user who may change ACLs gains nothing by naming another.
			if !h.authorizeCluster(c, OpAlter) {
				return nil, configErrorf(kerr.ClusterAuthorizationFailed, "Changing %s requires the permission Alter on the cluster.", change.Name)
			}
			return nil, nil
		case change.Name == config.DeadLetterTopic && isSet:
			topic = strings.TrimSpace(*change.Value)
		case change.Name == config.DeadLetterTopic:
			removes = true
		}
		sets = sets || isSet && strings.HasPrefix(change.Name, "errors.deadletterqueue.")
	}
	group, restricted := h.restrictingGroup(c)
	switch {
	case topic != "" && !h.authorizeTopic(c, OpWrite, topic):
		return nil, configErrorf(kerr.TopicAuthorizationFailed, "Setting %s requires the permission Write on that topic.", config.DeadLetterTopic)
	case topic != "" && !c.peer.Groups.IsEmpty() && !h.authorizeTopic(c.withoutGroups(), OpWrite, topic):
		return nil, configErrorf(kerr.TopicAuthorizationFailed, "Dead letters are written without the user's groups, so %s itself needs the permission Write on topic %s.", c.principal(), topic)
	case sets && restricted:
		return nil, configErrorf(kerr.GroupAuthorizationFailed, "Dead letters are written without the user's groups, and would escape the DENY rules for %s. Configure the queue as another user.", group)
	case sets && h.ACLs != nil:
		return &configChange{Name: config.DeadLetterOwner, Value: new(deadletter.FormatOwner(c.action(OpWrite, ResourceTopic, topic)))}, nil
	case removes:
		return &configChange{Name: config.DeadLetterOwner, Op: kmsg.IncrementalAlterConfigOpDelete}, nil
	}
	return nil, nil
}

// EnsureDeadLetterTopic is like EnsureTopic for a dead-letter topic, and counts against the quota of
// user, if there is one. It returns the error of the last attempt, or "".
func (h *Handler) EnsureDeadLetterTopic(name, user string) (failure string) {
	img := h.Controller.Image()
	if isRestoring(img) {
		return "a restore is running"
	}
	topic := h.newTopic(name, img)
	topic.Configs = append(topic.Configs,
		kmsg.CreateTopicsRequestTopicConfig{Name: config.AcceptsDeadLetters, Value: new("true")},
		kmsg.CreateTopicsRequestTopicConfig{Name: "message.timestamp.type", Value: new("CreateTime")})
	h.createInBackground(topic, quota.Who{User: user}, h.ownActor(), budget.Client{User: user})
	return h.creating.failure(name)
}
