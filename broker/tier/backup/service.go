package backup

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/pause"
	"odradek/broker/config"
	"odradek/broker/env"
	"odradek/broker/metadata"
	"odradek/broker/protocol/backuprpc"
	"odradek/broker/protocol/kept"
	"odradek/broker/tier/format"
	"odradek/broker/tier/store"
)

// Controller is the part of *controller.Controller that a Service uses.
type Controller interface {
	Image() *metadata.Image
	KnownClusterID() string
	Request(ctx context.Context, req kmsg.Request) (kmsg.Response, error)
	ForgetDeletedTopic(ctx context.Context, id metadata.UUID) error
}

// Config connects a Service to its broker.
type Config struct {
	NodeID int32
	// Store is nil if the broker has none. Otherwise its requests must have timeouts.
	Store store.Store
	// Bucket is nil unless the store can be versioned.
	Bucket     store.Bucket
	Tiering    config.Tiering
	Controller Controller
	// Net connects to the brokers, with this node's identity.
	Net env.Net
	// Layers returns the broker's configuration as of an image.
	Layers func(*metadata.Image) config.Layers
	// Offsets returns the offsets of the groups in a partition of the offsets topic that this
	// broker leads.
	Offsets func(ctx context.Context, partition int32) ([]TopicOffset, error)
	// Leader returns a partition of which this broker has a replica.
	Leader func(topicID metadata.UUID, index int32) (Leader, error)
	// Suspects returns the partitions with corruption that this broker has not marked in the store.
	// It is nil if Store is.
	Suspects func() []format.Partition
	Logger   *slog.Logger
}

// Service makes a broker's backups, and handles the calls of package backuprpc.
//
// The live broker with the lowest ID makes the periodic backups and purges deleted topics. It is
// harmless if two brokers briefly do so.
type Service struct {
	cfg        Config
	ctx        context.Context
	cancel     context.CancelFunc
	background sync.WaitGroup

	// saving is held while a backup is made, and guards last and readBackAt.
	saving chan struct{}
	// last is the newest backup that this process has written or read, or nil.
	last *Backup
	// readBackAt is when the newest backup was last found intact in the store.
	readBackAt time.Time
	// oversizedAt is when the last periodic backup that left out items started. Such a backup is
	// expensive, and an early retry would not help. Only saveIfDue uses it.
	oversizedAt time.Time
	// prunings holds the backups that prune deletes next.
	prunings chan pruning
	// versioningCheckedAt is only used by checkVersioning.
	versioningCheckedAt time.Time

	mu           sync.Mutex
	runs         []*run // the latest requested backups, oldest first
	status       Status
	shortcomings []string
	purgeErrs    []error
	pruneErr     error
	versioned    bool
}

// Status describes a broker's periodic backups. It is zero while another broker makes them.
type Status struct {
	// Current is the last time at which the store was known to have a backup of the current state.
	Current time.Time
	// Err is why the last backup failed or has gaps.
	Err error
}

// PurgeStatus describes the deletion of deleted topics and old backups. It is zero while another
// broker is responsible for that.
type PurgeStatus struct {
	// Failures has an error for each deleted topic whose last purge failed, and one if old backups
	// could not be deleted.
	Failures []error
	// Versioned is set if the store is known to keep the objects that are deleted.
	Versioned bool
}

// NewService returns a Service, whose periodic work starts when ready is closed. The caller must
// Close it.
func NewService(cfg Config, ready <-chan struct{}) *Service {
	s := &Service{cfg: cfg, saving: make(chan struct{}, 1), prunings: make(chan pruning, 1)}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	if cfg.Store != nil {
		p := &purger{cfg: &s.cfg}
		s.background.Go(func() { s.repeat(ready, s.saveIfDue) })
		s.background.Go(s.prune)
		s.background.Go(s.watchChallenges)
		s.background.Go(func() {
			s.repeat(ready, func(ctx context.Context) {
				failures := p.purgeExpired(ctx)
				s.mu.Lock()
				defer s.mu.Unlock()
				s.purgeErrs = failures
			})
		})
	}
	if cfg.Bucket != nil {
		s.background.Go(func() { s.repeat(ready, s.checkVersioning) })
	}
	return s
}

// Close cancels the work in progress and waits for it.
func (s *Service) Close() {
	s.mu.Lock() // so that no run starts afterwards
	s.cancel()
	s.mu.Unlock()
	s.background.Wait()
}

// Status returns the state of the periodic backups.
func (s *Service) Status() Status {
	if !s.isResponsible() {
		return Status{}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.status
}

// Shortcomings returns [Report.Shortcomings] of this broker's last backup, periodic or requested. It
// returns nil while another broker makes the backups.
func (s *Service) Shortcomings() []string {
	if !s.isResponsible() {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.shortcomings
}

// PurgeStatus returns the state of the deletions.
func (s *Service) PurgeStatus() PurgeStatus {
	if !s.isResponsible() {
		return PurgeStatus{}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	status := PurgeStatus{slices.Clone(s.purgeErrs), s.versioned}
	if s.pruneErr != nil {
		status.Failures = append(status.Failures, s.pruneErr)
	}
	return status
}

// repeat calls task regularly while this broker is responsible for the cluster-wide jobs.
func (s *Service) repeat(ready <-chan struct{}, task func(context.Context)) {
	select {
	case <-ready:
	case <-s.ctx.Done():
		return
	}
	for {
		if s.isResponsible() {
			task(s.ctx)
		}
		if !pause.For(s.ctx, min(s.cfg.Tiering.TaskInterval, s.cfg.Tiering.BackupInterval)) {
			return
		}
	}
}

// isResponsible reports whether this is the live broker with the lowest ID that uses the cluster's
// store.
func (s *Service) isResponsible() bool {
	img := s.cfg.Controller.Image()
	clusterStore := img.Store()
	eligible := func(id int32) bool {
		return img.Alive(id) && clusterStore != "" && img.Brokers[id].Store() == clusterStore
	}
	for id := range img.Brokers {
		if id < s.cfg.NodeID && eligible(id) {
			return false
		}
	}
	return eligible(s.cfg.NodeID)
}

func (s *Service) saveIfDue(ctx context.Context) {
	before := s.Status()
	start := time.Now()
	if before.Err == nil && start.Sub(before.Current) < s.cfg.Tiering.BackupInterval || start.Sub(s.oversizedAt) < s.cfg.Tiering.BackupInterval {
		return
	}
	after := Status{Current: start}
	switch report, err := s.save(ctx, Options{SkipUploads: true}, nil); {
	case ctx.Err() != nil:
		return
	case err != nil:
		after = Status{before.Current, err}
	case len(report.Gaps) > 0:
		after = Status{before.Current, fmt.Errorf("%d parts could not be saved; %s", len(report.Gaps), report.Gaps[0])}
		if slices.ContainsFunc(report.Gaps, func(g Gap) bool { return g.LeftOut }) {
			s.oversizedAt = start
		}
	}
	if after.Err != nil && before.Err == nil {
		s.cfg.Logger.Warn("backup failed or is incomplete, and will be retried", "error", after.Err)
	} else if after.Err == nil && before.Err != nil {
		s.cfg.Logger.Info("backups succeed again")
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.status = after
}

// controllerTimeout limits the wait for an active controller.
const controllerTimeout = 30 * time.Second

// currentImage returns an image that has everything that was committed before the call, and a
// series ID. A broker that is cut off from the controller therefore saves no stale metadata.
func (s *Service) currentImage(ctx context.Context) (*metadata.Image, error) {
	ctx, cancel := context.WithTimeout(ctx, controllerTimeout)
	defer cancel()
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	if seriesOf(s.cfg.Controller.Image()).ID == "" {
		// Appending makes the first of several concurrent proposals win.
		req.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{
			ResourceType: kmsg.ConfigResourceTypeBroker,
			Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{
				Name: config.BackupSeries, Op: kmsg.IncrementalAlterConfigOpAppend, Value: new(fmt.Sprintf("%016x", rand.Uint64())),
			}},
		}}
	}
	resp, err := s.cfg.Controller.Request(ctx, req)
	if err != nil {
		return nil, fmt.Errorf("get the current metadata from the controller: %w", err)
	}
	for _, result := range resp.(*kmsg.IncrementalAlterConfigsResponse).Resources {
		if err := kerr.ErrorForCode(result.ErrorCode); err != nil {
			return nil, fmt.Errorf("the controller rejected %s: %w", config.BackupSeries, err)
		}
	}
	img := s.cfg.Controller.Image()
	if seriesOf(img).ID == "" {
		return nil, fmt.Errorf("%s was removed", config.BackupSeries)
	}
	return img, nil
}

func seriesOf(img *metadata.Image) Series { return Series{img.ClusterID, format.SeriesID(img)} }

// Handle executes a call that the caller has authorized.
func (s *Service) Handle(ctx context.Context, op backuprpc.Operation, body []byte) ([]byte, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(s.ctx, cancel)()
	switch op {
	case backuprpc.Describe:
		return serve(ctx, body, s.describe)
	case backuprpc.Run:
		return serve(ctx, body, s.poll)
	case backuprpc.Offsets:
		return serve(ctx, body, s.localOffsets)
	case backuprpc.Flush:
		return serve(ctx, body, s.flushLocal)
	case backuprpc.Suspects:
		return serve(ctx, body, s.localSuspects)
	case backuprpc.Written:
		return serve(ctx, body, s.localWritten)
	case backuprpc.Find:
		return serve(ctx, body, s.findLocal)
	}
	return nil, fmt.Errorf("unknown backup operation %d: %w", op, kerr.UnsupportedVersion)
}

// serve calls handle with a decoded request, and encodes its response.
func serve[Request, Response any](ctx context.Context, body []byte, handle func(context.Context, Request) (Response, error)) ([]byte, error) {
	var req Request
	if err := json.Unmarshal(body, &req); err != nil {
		return nil, fmt.Errorf("%v: %w", err, kerr.InvalidRequest)
	}
	resp, err := handle(ctx, req)
	if err != nil {
		return nil, err
	}
	return json.Marshal(resp)
}

// Cluster is the response to backuprpc.Describe.
type Cluster struct {
	Series Series `json:"series"`
	// StoreURL is the broker's store, or empty. It can't have credentials.
	StoreURL      string            `json:"store_url"`
	TopicDefaults map[string]string `json:"topic_defaults"`
	// Deleted lists the deleted topics that have not been purged yet.
	Deleted []TopicID `json:"deleted"`
}

func (s *Service) describe(ctx context.Context, _ struct{}) (Cluster, error) {
	ctx, cancel := context.WithTimeout(ctx, pollWait)
	defer cancel()
	if _, err := s.cfg.Controller.Request(ctx, kmsg.NewPtrIncrementalAlterConfigsRequest()); err != nil {
		return Cluster{}, fmt.Errorf("the cluster has no active controller: %w", kerr.RequestTimedOut)
	}
	img := s.cfg.Controller.Image()
	c := Cluster{Series: seriesOf(img), StoreURL: s.cfg.Tiering.URL, TopicDefaults: topicDefaults(s.cfg.Layers(img))}
	for t := range img.DeletedTopics() {
		c.Deleted = append(c.Deleted, TopicID(t.ID))
	}
	for t := range kept.All(img) {
		if t.IsKept() && img.DeletedTopic(t.ID) == nil {
			c.Deleted = append(c.Deleted, TopicID(t.ID))
		}
	}
	return c, nil
}

var errNoStore = errors.New("the broker has no object store: set remote.log.storage.url on all brokers")
