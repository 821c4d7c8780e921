package backup

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/url"
	"slices"
	"strings"
	"time"

	"odradek/broker/metadata"
	"odradek/broker/tier/format"
	"odradek/broker/tier/store"
)

// A removal announces itself with a challenge, to which every broker that uses any of the objects
// responds with an objection:
//
//	CLUSTER/removals/SERIES.RANDOM.challenge
//	CLUSTER/removals/SERIES.RANDOM.challenge.NODE-RANDOM.objection
//
// A challenge has the series ID and the topic IDs, one per line. They are not only in its key
// because a removal can attribute topics to the wrong series if backups are lost. An objection needs
// nothing but the store: no quorum, no backup, and no other broker.
const (
	challengeSuffix = ".challenge"
	objectionSuffix = ".objection"
	// challengeInterval is how often a broker looks for challenges. Removals rely on it, so no setting
	// or later release may raise it.
	challengeInterval = 30 * time.Second
	// challengeWait is the shortest wait for objections. It allows for a few failed requests.
	challengeWait = 5 * challengeInterval
)

func removalsPrefix(clusterID string) string { return format.ClusterPrefix(clusterID) + "removals/" }

// challengePrefix starts the keys of all challenges of the series, and of their objections.
func (s Series) challengePrefix() string {
	return removalsPrefix(s.ClusterID) + url.PathEscape(s.ID) + "."
}

// watchChallenges responds to challenges until the service is closed.
func (s *Service) watchChallenges() {
	ticker := time.NewTicker(challengeInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
		case <-s.ctx.Done():
			return
		}
		ctx, cancel := context.WithTimeout(s.ctx, challengeInterval)
		s.checkChallenges(ctx)
		cancel()
	}
}

func (s *Service) checkChallenges(ctx context.Context) {
	clusterID := s.cfg.Controller.KnownClusterID()
	if clusterID == "" {
		return
	}
	sizes, err := store.Sizes(ctx, s.cfg.Store, removalsPrefix(clusterID))
	if err != nil {
		s.cfg.Logger.Debug("looking for a removal of this cluster's objects failed", "error", err)
		return
	}
	keys := slices.Sorted(maps.Keys(sizes))
	for _, key := range keys {
		if !strings.HasSuffix(key, challengeSuffix) || objector(keys, key) != "" {
			continue
		}
		if err := s.object(ctx, key); err != nil && s.ctx.Err() == nil {
			s.cfg.Logger.Error("`odradek backup remove` may be about to delete this cluster's objects, and this broker can't object; stop that command", "error", err)
		}
	}
}

// object writes an objection to a challenge, unless that concerns only another cluster.
func (s *Service) object(ctx context.Context, challenge string) error {
	content, err := store.GetBytes(ctx, s.cfg.Store, challenge, format.DocumentBytesMax)
	if errors.Is(err, store.ErrNotFound) {
		return nil
	}
	if err != nil || !mayUse(s.cfg.Controller.Image(), strings.Fields(string(content))) {
		return err
	}
	s.cfg.Logger.Warn("objecting to `odradek backup remove`, which was started for this running cluster", "challenge", challenge)
	key := fmt.Sprintf("%s.%d-%016x%s", challenge, s.cfg.NodeID, rand.Uint64(), objectionSuffix)
	return store.PutBytes(ctx, s.cfg.Store, key, []byte("running\n"))
}

// mayUse reports whether a cluster may have a series or a topic with one of the IDs. A broker that has
// had no quorum since it started may not know its series.
func mayUse(img *metadata.Image, ids []string) bool {
	series := format.SeriesID(img)
	return series == "" || slices.ContainsFunc(ids, func(id string) bool {
		topic, err := metadata.ParseID(id)
		return id == series || err == nil && (img.TopicByID(topic) != nil || img.DeletedTopic(topic) != nil)
	})
}

// objector returns the ID of a node whose objection to a challenge is among keys, or "".
func objector(keys []string, challenge string) string {
	for _, key := range keys {
		if rest, ok := strings.CutPrefix(key, challenge+"."); ok && strings.HasSuffix(rest, objectionSuffix) {
			node, _, _ := strings.Cut(rest, "-")
			return node
		}
	}
	return ""
}
