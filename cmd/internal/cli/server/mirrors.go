package server

import (
	"cmp"
	"context"
	"hash/fnv"
	"log/slog"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"odradek/broker"
	"odradek/broker/base/pause"
	"odradek/broker/config"
	"odradek/broker/metadata"
	"odradek/broker/metrics"
	"odradek/cmd/internal/cli/remote"
	"odradek/internal/mirror"
	"odradek/internal/node/web"
)

const (
	// ownerCheckInterval is how often a node checks whether it owns a mirror.
	ownerCheckInterval = time.Second
	// mirrorRetryDelay is the delay before a failed mirror is restarted.
	mirrorRetryDelay = 10 * time.Second
)

// These keys of a mirror's properties file select the topics and groups to copy. The rest of the
// file is the client configuration for the source cluster.
const (
	mirrorTopicsKey, mirrorExcludeKey, mirrorGroupsKey = "mirror.topics", "mirror.exclude", "mirror.groups"
)

// runningMirrors tracks the mirrors that this node currently runs.
type runningMirrors struct {
	collector *metrics.Collector

	mu    sync.Mutex
	links map[string]*mirror.Link // by file
	// starting holds the files that this node owns but has no link for, each with the time of its
	// first attempt.
	starting map[string]time.Time
}

func newRunningMirrors(settings config.Metrics) *runningMirrors {
	return &runningMirrors{collector: metrics.NewCollector(int(settings.SeriesMax), settings.Partitions), links: map[string]*mirror.Link{}, starting: map[string]time.Time{}}
}

// register includes a link in the metrics until the returned function is called.
func (m *runningMirrors) register(file string, link *mirror.Link) (unregister func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.links[file] = link
	delete(m.starting, file)
	return func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		delete(m.links, file)
	}
}

// setStarting records whether this node is trying to start a mirror.
func (m *runningMirrors) setStarting(file string, isStarting bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !isStarting {
		delete(m.starting, file)
	} else if m.starting[file].IsZero() {
		m.starting[file] = time.Now()
	}
}

func (m *runningMirrors) metrics() []metrics.Series {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.collector.Collect(func(measures *metrics.Measures) {
		for file, since := range m.starting {
			measures.Add(metrics.MirrorLag, time.Since(since).Seconds(), filepath.Base(file), "")
		}
		for file, link := range m.links {
			for _, r := range link.Reports() {
				measures.Add(metrics.MirrorLag, r.Lag().Seconds(), filepath.Base(file), r.Topic)
			}
			for _, gap := range link.RecordedGaps() {
				measures.Add(metrics.MirrorGaps, float64(gap.To-gap.From), filepath.Base(file), gap.Topic, strconv.Itoa(int(gap.Partition)))
			}
			for _, s := range link.Status() {
				measures.Add(metrics.MirrorGaps, 0, filepath.Base(file), s.Topic, strconv.Itoa(int(s.Index)))
			}
		}
	})
}

// start runs the mirrors that mirror.files configures, in the background. Each mirror runs only
// while this node is its owner (see ownsMirror).
func (m *runningMirrors) start(b *broker.Broker, node int32, files []string, logger *slog.Logger) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	for _, file := range files {
		running.Go(func() {
			for pause.For(ctx, ownerCheckInterval) {
				isOwner := ownsMirror(b.Controller().Image(), node, file)
				if m.setStarting(file, isOwner); !isOwner {
					continue
				}
				if err := m.runWhileOwner(ctx, b, node, file, logger); err != nil && ctx.Err() == nil {
					logger.Error("mirroring failed", "file", file, "error", err, "pause", mirrorRetryDelay)
					if err := mirror.ReportFailure(ctx, web.ClientOptions(b.Membership()), filepath.Base(file), err); err != nil && ctx.Err() == nil {
						logger.Warn("recording the mirror's failure failed", "file", file, "error", err)
					}
					pause.For(ctx, mirrorRetryDelay)
				}
			}
		})
	}
	return func() {
		cancel()
		running.Wait()
	}
}

// ownsMirror reports whether node should run the mirror that file configures. The owner is chosen
// among the active brokers by a hash of the file's name, so all nodes with the same metadata agree.
// While their metadata differs, two nodes may copy at the same time, which is harmless.
func ownsMirror(img *metadata.Image, node int32, file string) bool {
	var active []int32
	for id := range img.Brokers {
		if img.Active(id) {
			active = append(active, id)
		}
	}
	if len(active) == 0 {
		return false
	}
	slices.Sort(active)
	hash := fnv.New32a()
	hash.Write([]byte(filepath.Base(file)))
	return active[hash.Sum32()%uint32(len(active))] == node
}

// runWhileOwner runs a mirror until ctx is done or another node becomes its owner.
func (m *runningMirrors) runWhileOwner(ctx context.Context, b *broker.Broker, node int32, file string, logger *slog.Logger) error {
	logger = logger.With("mirror", filepath.Base(file))
	source, err := remote.Open(file, nil, logWriter{logger})
	if err != nil {
		return err
	}
	source.Servers = source.Config.Servers
	selection, err := mirror.NewSelection(cmp.Or(source.Settings[mirrorTopicsKey], ".*"), source.Settings[mirrorExcludeKey], cmp.Or(source.Settings[mirrorGroupsKey], ".*"))
	if err != nil {
		return err
	}
	link, err := mirror.Open(ctx, mirror.Options{
		Source: source.Options(), Target: web.ClientOptions(b.Membership()), Selection: selection,
		AcceptOpenTarget: strings.EqualFold(strings.TrimSpace(source.Settings[mirror.OpenTargetKey]), "true"), Tell: func(text string) { logger.Warn(text) },
	})
	if err != nil {
		return err
	}
	defer link.Close()
	defer m.register(file, link)()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var watching sync.WaitGroup
	defer watching.Wait()
	watching.Go(func() { link.Monitor(ctx) })
	watching.Go(func() {
		for pause.For(ctx, ownerCheckInterval) {
			if !ownsMirror(b.Controller().Image(), node, file) {
				cancel()
			}
		}
	})
	logger.Info("mirroring", "from", source.Servers)
	err = link.Run(ctx)
	cancel()
	return err
}

// logWriter logs each write as a warning.
type logWriter struct{ logger *slog.Logger }

func (w logWriter) Write(text []byte) (int, error) {
	w.logger.Warn(string(text))
	return len(text), nil
}
