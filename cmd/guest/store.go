//go:build wasip1

package main

import (
	"context"
	"net"
	"os"
	"slices"
	"strconv"
	"sync"

	"odradek/broker/env"
	"odradek/broker/metadata"
	"odradek/broker/tier/store"
	"odradek/sim/guest"
	"odradek/sim/simstore"
)

// serveStore runs the object store until standard input is closed.
func serveStore(task guest.Task, world env.Env) error {
	listener, err := world.Net.Listen(task.Store)
	if err != nil {
		return err
	}
	server := simstore.NewServer(task.Seed, os.Stdout)
	go func() { exit(server.Serve(listener)) }()
	return server.FollowFaults(os.Stdin)
}

// storeClient returns a client of the task's object store.
func storeClient(task guest.Task, world env.Env) *simstore.Client {
	node, _ := strconv.Atoi(task.Settings["node.id"]) // 0 for a client
	return &simstore.Client{Node: node, Dial: func(ctx context.Context) (net.Conn, error) { return world.Net.Dial(ctx, task.Store) }}
}

// reportingStore is a broker's object store. It reports the broker's tiers to the simulator at each
// change, and also before each deletion, because other subscribers may act on an image first.
type reportingStore struct {
	store.Store

	mu       sync.Mutex
	current  func() *metadata.Image // nil until the broker has started
	version  uint64
	reported []reportedTier
}

type reportedTier struct {
	topic *metadata.Topic
	index int32
	tier  guest.Tier
}

// Delete implements store.Store.
func (s *reportingStore) Delete(ctx context.Context, key string) error {
	s.mu.Lock()
	current := s.current
	s.mu.Unlock()
	if current != nil {
		s.report(current(), nil)
	}
	return s.Store.Delete(ctx, key)
}

// follow sets the source of the broker's latest image.
func (s *reportingStore) follow(current func() *metadata.Image) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.current = current
}

// report reports the tiers that have changed since the last image, unless img is older.
func (s *reportingStore) report(img *metadata.Image, _ *metadata.Delta) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if img.Version <= s.version {
		return
	}
	s.version = img.Version
	send := func(r reportedTier) {
		emit(guest.Line{
			Event: guest.EventTier, Point: img.ClusterID, Entry: img.Version, Leader: -1,
			Topic: r.topic.Name, TopicID: r.topic.ID.String(), Partition: r.index, Tier: &r.tier,
		})
	}
	before := s.reported
	s.reported = nil
	for topic := range img.AllTopics() {
		for index := range int32(len(topic.Partitions)) {
			t := img.Tier(topic.ID, index)
			if t == (metadata.Tier{}) {
				continue
			}
			r := reportedTier{topic, index, guest.Tier{
				Active: t.Active, Version: t.Version, Start: t.Start, End: t.End, LastEpoch: t.LastEpoch, Bytes: t.Bytes, Manifest: t.Manifest,
			}}
			s.reported = append(s.reported, r)
			if !slices.ContainsFunc(before, func(old reportedTier) bool {
				return old.topic.ID == topic.ID && old.index == index && old.tier == r.tier
			}) {
				send(r)
			}
		}
	}
	for _, r := range before {
		if img.TopicByID(r.topic.ID) == nil {
			send(reportedTier{r.topic, r.index, guest.Tier{Deleted: true}})
		}
	}
}
