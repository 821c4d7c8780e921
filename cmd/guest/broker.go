//go:build wasip1

package main

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"net"
	"os"
	"runtime/debug"
	"slices"
	"time"

	"odradek/broker"
	"odradek/broker/base/aging"
	"odradek/broker/base/invariant"
	"odradek/broker/config"
	"odradek/broker/controller"
	"odradek/broker/env"
	"odradek/broker/env/buggify"
	"odradek/broker/env/sometimes"
	"odradek/broker/metadata"
	"odradek/sim/guest"
)

func dialer(world env.Env) func(ctx context.Context, network, address string) (net.Conn, error) {
	return func(ctx context.Context, _, address string) (net.Conn, error) { return world.Net.Dial(ctx, address) }
}

// reserveKey is the setting for the disk space that a node reserves. The guest lowers its default,
// because a node fills the reserve with real bytes, and simulated disks are held in memory.
const reserveKey = "log.dir.reserve.bytes"

// serve runs a broker until standard input is closed, which is the simulator's equivalent of
// SIGTERM.
func serve(task guest.Task, world env.Env) error {
	var settings []config.Property
	for key, value := range task.Settings {
		settings = append(settings, config.Property{Key: key, Value: value, Origin: "task"})
	}
	if _, chosen := task.Settings[reserveKey]; !chosen {
		settings = append(settings, config.Property{Key: reserveKey, Value: "65536", Origin: "guest"})
	}
	slices.SortFunc(settings, func(a, b config.Property) int {
		if a.Key < b.Key {
			return -1
		}
		return 1
	})
	static, _, err := config.Load(settings)
	if err != nil {
		return err
	}
	logger := slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: task.LogLevel, ReplaceAttr: withoutTime}))
	if chosen := task.Cluster.Buggify; chosen != nil {
		var points []buggify.Point
		for _, point := range chosen.Points {
			points = append(points, buggify.Point(point))
		}
		buggify.Start(points, chosen.Share, task.Seed, func(p buggify.Point) {
			emit(guest.Line{Event: guest.EventBuggify, Point: string(p), Leader: -1})
		})
	}
	if age := task.Cluster.Age; age != nil {
		aging.Start(aging.Config{
			Headroom: int64(age.Headroom), OffsetsRetention: age.OffsetsRetention.D(), Reached: func(name string) { sometimes.Reached(sometimes.Probe(name)) },
		})
	}
	startProbes(task.Probes)
	startAssertions(!task.CheapAssertions)
	options := broker.Options{Env: world, Static: static, Logger: logger, PanicIsFatal: true, OnFailure: onFailure, OAuth: openUnsignedTokens}
	objects := &reportingStore{Store: storeClient(task, world)}
	if task.Store != "" {
		options.Store = objects
	}
	b, err := broker.Start(options)
	if err != nil {
		return err
	}
	emit(guest.Line{Event: guest.EventServing})
	b.Controller().Subscribe(metadataReporter(b, task.Decisions))
	if task.Store != "" {
		objects.follow(b.Controller().Image)
		b.Controller().Subscribe(objects.report)
	}
	go func() {
		<-b.Ready()
		emit(guest.Line{Event: guest.EventReady, Leader: -1})
	}()
	waitForStop(os.Stdin)
	go func() {
		for range stopMax / time.Second { // A pause of the process counts as one second.
			time.Sleep(time.Second)
		}
		debug.SetTraceback("all")
		panic("broker shutdown timed out")
	}()
	ctx, cancel := context.WithTimeout(context.Background(), handOverMax)
	defer cancel()
	err = b.Shutdown(ctx)
	select {
	case <-b.Ready():
		// A broker that never became ready may not have opened its logs, so they may still be as
		// the previous process left them.
		if err == nil {
			emit(guest.Line{Event: guest.EventStopped, Leader: -1})
			reportDamage(world.Disk, task.Settings["log.dirs"])
		}
	default:
	}
	return err
}

// onFailure ends the process after a fatal broker error. It exits with a specific code if the node
// was superseded or replaced, and panics otherwise. The simulator tolerates a panic only from a
// node whose disk has failed.
func onFailure(err error) {
	if errors.Is(err, controller.ErrSuperseded) || errors.Is(err, controller.ErrReplaced) {
		exit(err)
	}
	panic(err)
}

// startProbes makes the broker report to the simulator when it reaches a probe, which marks a code
// path of interest (package sometimes). The probes in names are reported every time, and the others
// only the first time.
func startProbes(names []string) {
	watched := make([]sometimes.Probe, len(names))
	for i, name := range names {
		watched[i] = sometimes.Probe(name)
	}
	sometimes.Start(watched, func(p sometimes.Probe, again bool) {
		event := guest.EventProbe
		if again {
			event = guest.EventProbeAgain
		}
		emit(guest.Line{Event: event, Point: string(p), Leader: -1})
	})
}

// startAssertions enables the assertions. A violation is reported, with its stack in the log, and
// the broker then continues as it would in production.
func startAssertions(expensive bool) {
	invariant.SetExpensive(expensive)
	invariant.SetHandler(func(v *invariant.Violation) {
		emit(guest.Line{Event: guest.EventAssertion, Point: v.Error(), Leader: -1})
		debug.PrintStack()
	})
}

// As in `odradek serve`, a stopping broker spends at most handOverMax on transferring leadership. A
// broker that is still running after stopMax is considered hung, and the process panics with the
// stacks of all goroutines.
const (
	handOverMax = 10 * time.Second
	stopMax     = 30 * time.Second
)

// waitForStop blocks until the simulator closes stdin to stop the broker. The only input before
// that is guest.FaultsOver, which turns off the faults injected by package buggify.
func waitForStop(stdin io.Reader) {
	word := make([]byte, len(guest.FaultsOver))
	for {
		if _, err := io.ReadFull(stdin, word); err != nil {
			return
		}
		buggify.Stop()
	}
}

// withoutTime removes the time from log records, because the simulator adds the simulated time
// itself.
func withoutTime(groups []string, a slog.Attr) slog.Attr {
	if len(groups) == 0 && a.Key == slog.TimeKey {
		return slog.Attr{}
	}
	return a
}

// metadataReporter returns a metadata subscriber that reports events to the simulator: partition
// changes, new controllers, and each Raft term in which this node is the active controller. If
// decisions is set, it also reports each log entry that the node applies as the active controller.
func metadataReporter(b *broker.Broker, decisions bool) func(*metadata.Image, *metadata.Delta) {
	controller, own := int32(-1), uint64(0)
	return func(img *metadata.Image, d *metadata.Delta) {
		term, leads := b.Controller().Reign()
		if leads && term != own {
			own = term
			emit(guest.Line{Event: guest.EventReign, Leader: -1, LeaderEpoch: int32(term)})
		}
		if leads && decisions {
			emit(guest.Line{Event: guest.EventDecision, Leader: -1, LeaderEpoch: int32(term), Entry: b.Controller().Applied()})
		}
		if now, ok := b.Controller().Leader(); ok && now != controller {
			controller = now
			emit(guest.Line{Event: guest.EventController, Leader: now})
		}
		reportDigest(img)
		for _, id := range d.Brokers {
			if node := img.Brokers[id]; node == nil {
				reportOrphans(img, id)
			} else {
				emit(guest.Line{Event: guest.EventRegistration, Leader: id, Point: node.Host, Entry: uint64(node.Epoch)})
			}
		}
		for _, resource := range d.Configs {
			switch settings := img.Config(resource); {
			case resource.Type == metadata.ResourceTopic:
				emit(guest.Line{Event: guest.EventSettings, Topic: resource.Name, Settings: settings, Entry: d.Version, Leader: -1})
			case resource == metadata.ConfigResource{Type: metadata.ResourceBroker}:
				emit(guest.Line{Event: guest.EventMaintenance, Replicas: config.ParseNodes(settings[config.MaintenanceNodes]), Entry: d.Version, Leader: -1})
			}
		}
		for _, changed := range d.Topics {
			if changed.Deleted {
				emit(guest.Line{Event: guest.EventDeleted, Topic: changed.Name, TopicID: changed.ID.String(), Entry: d.Version, Leader: -1})
			}
			topic := img.TopicByID(changed.ID)
			for _, index := range changed.Partitions {
				p := topic.Partition(index)
				emit(guest.Line{
					Event: guest.EventPartition, Topic: topic.Name, TopicID: topic.ID.String(), Partition: index, Leader: p.Leader, LeaderEpoch: p.LeaderEpoch,
					PartitionEpoch: p.PartitionEpoch, Replicas: p.Replicas, ISR: p.ISR, ELR: p.ELR, Adding: p.Adding, Removing: p.Removing,
				})
			}
		}
	}
}

// reportOrphans reports a replica that is still assigned to an unregistered node, if there is one.
func reportOrphans(img *metadata.Image, node int32) {
	for topic := range img.AllTopics() {
		for index, p := range topic.Partitions {
			if slices.Contains(p.Replicas, node) {
				emit(guest.Line{Event: guest.EventOrphan, Topic: topic.Name, Partition: int32(index), Leader: node, Replicas: p.Replicas})
				return
			}
		}
	}
}

func emit(line guest.Line) {
	text, err := json.Marshal(line)
	if err != nil {
		panic(err)
	}
	os.Stdout.Write(append(text, '\n'))
}
