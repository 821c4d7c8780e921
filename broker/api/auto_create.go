package api

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/acl"
	"odradek/broker/config"
	"odradek/broker/internal/budget"
	"odradek/broker/loggers"
	"odradek/broker/metadata"
	"odradek/broker/protocol/changes"
	"odradek/broker/protocol/kept"
	"odradek/broker/quota"
)

// autoCreateTimeout limits how long the automatic creation of a topic may take.
const autoCreateTimeout = 30 * time.Second

// autoCreationsMax limits the number of automatic topic creations in progress.
const autoCreationsMax = 1000

// creations tracks the automatic topic creations in progress.
type creations struct {
	mu sync.Mutex
	// names holds a channel for each topic, which is closed when its creation has ended.
	names map[string]chan struct{}
	// failures holds the error of each topic's last failed attempt.
	failures map[string]string
	// warnings limits the log, because a small streams heartbeat can repeat a thousand creations.
	warnings loggers.Limiter
}

// begin registers the creation of a topic. It returns false if that topic is already being created
// or too many creations are in progress. If it returns true, the caller must create the topic and
// then call end.
func (c *creations) begin(name string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.names[name] != nil || len(c.names) >= autoCreationsMax {
		return false
	}
	if c.names == nil {
		c.names = make(map[string]chan struct{})
	}
	c.names[name] = make(chan struct{})
	return true
}

func (c *creations) end(name string, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	close(c.names[name])
	delete(c.names, name)
	delete(c.failures, name)
	if err == nil || len(c.failures) >= autoCreationsMax {
		return
	}
	if c.failures == nil {
		c.failures = make(map[string]string)
	}
	c.failures[name] = err.Error()
}

// await waits until a topic is not being created, or until ctx is done.
func (c *creations) await(ctx context.Context, name string) {
	c.mu.Lock()
	ended := c.names[name]
	c.mu.Unlock()
	if ended != nil {
		select {
		case <-ended:
		case <-ctx.Done():
		}
	}
}

// failure returns the error of the last attempt to create a topic, or "" if it did not fail.
func (c *creations) failure(name string) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.failures[name]
}

// autoCreate starts creating a topic with the default settings. As in Kafka, the client gets
// UNKNOWN_TOPIC_OR_PARTITION and retries.
func (h *Handler) autoCreate(c call, name string) error {
	if !h.authorize(c, OpCreate, ResourceCluster, clusterName, acl.Tried) && !h.authorizeTopic(c, OpCreate, name) {
		return kerr.TopicAuthorizationFailed
	}
	if img := h.Controller.Image(); !isRestoring(img) {
		topic := h.newTopic(name, img)
		// Producers keep a topic's number of partitions for minutes. If it differed from that of a
		// deleted topic, they would misplace their keys after an undo.
		if deleted := kept.Latest(img, name); deleted.Exists() && !isInternal(name) && name != metadata.SchemasTopic {
			topic.NumPartitions = deleted.Partitions()
		}
		h.createInBackground(topic, h.quotaEntity(c), c.actor(), c.budgetClient())
	}
	return kerr.UnknownTopicOrPartition
}

// isRestoring reports whether a restore is about to create topics. An empty topic that is created
// automatically could take the name of one.
func isRestoring(img *metadata.Image) bool {
	return img.Config(metadata.ConfigResource{Type: metadata.ResourceBroker})[config.RestoreRunning] == "true"
}

// EnsureTopic creates a topic with its default settings in the background, unless it exists or is
// already being created.
func (h *Handler) EnsureTopic(name string) {
	h.createInBackground(h.newTopic(name, h.Controller.Image()), quota.Who{}, h.ownActor(), budget.Client{})
}

// createInBackground asks the controller to create a topic, unless its creation is already in
// progress. The creation counts against the controller mutation quota of the client who. A zero who
// means that this node itself needs the topic, and no quota applies. The partitions are charged to
// client.
func (h *Handler) createInBackground(topic kmsg.CreateTopicsRequestTopic, who quota.Who, actor changes.Actor, client budget.Client) {
	if h.creating.begin(topic.Topic) && !h.spawn(func() { h.creating.end(topic.Topic, h.create(topic, who, actor, client)) }) {
		h.creating.end(topic.Topic, nil)
	}
}

func (h *Handler) create(topic kmsg.CreateTopicsRequestTopic, who quota.Who, actor changes.Actor, client budget.Client) error {
	charges := h.newPartitionCharges(client)
	defer charges.settle()
	if err := charges.admitTopic(&topic); err != nil {
		h.creating.warnings.Log(h.Logger, slog.LevelWarn, "creating a topic for a client failed", "topic", topic.Topic, "error", err)
		return err
	}
	ctx, cancel := context.WithTimeout(h.ctx, autoCreateTimeout)
	defer cancel()
	if who != (quota.Who{}) {
		if granted, _ := h.Mutate(ctx, who, []int{h.partitionsWanted(&topic)}, false); granted == 0 {
			return kerr.ThrottlingQuotaExceeded
		}
	}
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Version, req.TimeoutMillis = createTopicsVersion, int32(autoCreateTimeout/time.Millisecond)
	req.Topics = append(req.Topics, topic)
	changes.Origin{Actor: actor, Action: changes.AutoCreate}.Attach(req)
	resp, err := h.Controller.Request(ctx, req)
	if err == nil {
		created := resp.(*kmsg.CreateTopicsResponse)
		if len(created.Topics) == 1 && created.Topics[0].ErrorCode != kerr.TopicAlreadyExists.Code {
			err = kerr.ErrorForCode(created.Topics[0].ErrorCode)
			if message := created.Topics[0].ErrorMessage; err != nil && message != nil {
				err = errors.New(*message)
			}
		}
	}
	if err != nil {
		h.creating.warnings.Log(h.Logger, slog.LevelWarn, "creating a topic for a client failed", "topic", topic.Topic, "error", err)
		return err
	}
	charges.keep(topic.Topic)
	return nil
}
