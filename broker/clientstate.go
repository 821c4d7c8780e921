package broker

import (
	"log/slog"
	"slices"
	"time"

	"odradek/broker/base/aging"
	"odradek/broker/config"
	"odradek/broker/env"
	"odradek/broker/group"
	"odradek/broker/internal/budget"
	"odradek/broker/metadata"
	"odradek/broker/metrics"
	"odradek/broker/protocol/clientload"
	"odradek/broker/share/state"
	"odradek/broker/txn"
)

const (
	// statePercent is the default of client.state.max.bytes, as a part of the process's memory. It
	// leaves memory for the reserve, and for the coordinators of a node that fails.
	statePercent = 40
	// measureInterval is the minimum time between two measurements in the background. While the logs
	// are opened it is shorter, so that the node can name the cause before it runs out of memory.
	measureInterval        = 2 * time.Second
	measureIntervalAtStart = 100 * time.Millisecond
)

// clientState connects package budget to the components that hold the state of clients.
type clientState struct {
	*budget.Table
	// turn is a lock that is held during a measurement, and guards the other fields.
	turn     chan struct{}
	scarce   bool
	warnedAt time.Time
}

// setStateLimits applies the configured budgets, or derives them from the limits of the process.
func (b *Broker) setStateLimits(c config.Budgets) {
	var limits budget.Limits
	if machine, known := b.options.Env.Disk.(env.MemoryLimiter); known {
		limits.MemoryBytes = machine.MemoryMax() / 100 * statePercent
	}
	if machine, known := b.options.Env.Disk.(env.FileLimiter); known {
		limits.Descriptors = sharedDescriptors(machine.FilesMax())
		limits.Connections = budget.Within(b.descriptors.connections)
	}
	if c.StateBytesMax > 0 {
		limits.MemoryBytes = c.StateBytesMax
	}
	if c.PartitionsMax > 0 {
		limits.Partitions = int64(c.PartitionsMax)
	}
	b.state.SetLimits(limits)
}

// watchState measures the state while the node starts, and whenever clients request more.
func (b *Broker) watchState() {
	for starting := false; ; {
		if !starting {
			select {
			case <-b.state.Changed():
			case <-b.closing:
				return
			}
		}
		interval := measureInterval
		select {
		case <-b.replicas.Ready():
			starting = false
		default:
			starting, interval = true, measureIntervalAtStart
		}
		b.stateReport()
		select {
		case <-time.After(interval):
		case <-b.closing:
			return
		}
	}
}

// stateReport measures the state, and logs a warning if a budget is scarce.
func (b *Broker) stateReport() clientload.Report {
	s := &b.state
	s.turn <- struct{}{}
	defer func() { <-s.turn }()
	s.Update(b.stateUsage)
	now := time.Now()
	report := s.Report(now)
	s.scarce = slices.ContainsFunc(report.Budgets, clientload.Budget.IsScarce)
	if s.scarce && aging.WarningInterval.ReachedBy(now.Sub(s.warnedAt)) {
		s.warnedAt = now
		warnOfBudgets(b.loggers.Logger("api"), report.Budgets)
	}
	return report
}

func warnOfBudgets(logger *slog.Logger, budgets []clientload.Budget) {
	for _, b := range budgets {
		for _, cause := range b.Causes {
			var clients []clientload.Names
			for _, c := range cause.Consumers {
				clients = append(clients, c.Clients)
			}
			logger.Warn("state of clients is near or over its budget", "budget", b.Name, "used", b.Used, "limit", b.Limit, "setting", b.Setting,
				"kind", cause.Kind, "items", cause.Items, "clients", clients, "remedy", cause.Remedy())
		}
	}
}

func (b *Broker) stateUsage() (u budget.Usage) {
	b.handler.AddUsage(&u) // first, because its partitions move to the metadata
	u[budget.Partitions].Add(replicaCount(b.controller.Image(), b.node.ID), 0)
	for _, p := range b.replicas.Partitions() {
		if log := p.Log(); log != nil {
			if b.state.scarce {
				log.ExpireProducers() // otherwise only appends do, which may all be rejected
			}
			u[budget.Producers].Add(log.ProducerCount(), 0)
		}
	}
	b.groups.View(func(m *group.Machine) { m.AddUsage(&u) })
	b.transactions.View(func(m *txn.Machine) { m.AddUsage(&u) })
	b.shares.states.View(func(m *state.Machine) { m.AddUsage(&u) })
	for _, s := range b.servers {
		s.AddUsage(&u)
	}
	return u
}

// replicaCount returns the number of a node's replicas, or the average of all brokers if that is higher.
// A drained node would otherwise admit any number of topics for the others.
func replicaCount(img *metadata.Image, node int32) int {
	own, all := 0, 0
	for topic := range img.AllTopics() {
		for _, p := range topic.Partitions {
			if all += len(p.Replicas); slices.Contains(p.Replicas, node) {
				own++
			}
		}
	}
	return max(own, all/max(img.BrokerCount(), 1))
}

// releaseReplicas returns a metadata subscriber that frees the budget of deleted and moved replicas.
// Clients don't retry a rejected topic, so this can't wait for the next measurement.
func (b *Broker) releaseReplicas() func(*metadata.Image, *metadata.Delta) {
	before := metadata.NewImage()
	hosts := func(p *metadata.Partition) bool { return p != nil && slices.Contains(p.Replicas, b.node.ID) }
	return func(img *metadata.Image, delta *metadata.Delta) {
		own, all := 0, 0
		for _, changed := range delta.Topics {
			old := before.TopicByID(changed.ID)
			for _, index := range changed.Partitions {
				if hosts(old.Partition(index)) && !hosts(img.TopicByID(changed.ID).Partition(index)) {
					own++
				}
			}
			if !changed.Deleted || old == nil {
				continue
			}
			for _, p := range old.Partitions {
				all += len(p.Replicas)
				if hosts(p) {
					own++
				}
			}
		}
		if own+all > 0 {
			b.state.Release(budget.Partitions, max(own, all/max(img.BrokerCount(), 1)))
		}
		before = img
	}
}

func (b *Broker) measureState(m *metrics.Measures) {
	report := b.stateReport()
	for _, s := range report.States {
		m.Add(metrics.ClientStateItems, float64(s.Items), s.Kind)
		m.Add(metrics.ClientStateBytes, float64(s.Bytes), s.Kind)
		m.Add(metrics.ClientStateRejections, float64(s.Rejections), s.Kind)
	}
	for _, each := range report.Budgets {
		m.Add(metrics.BudgetUsed, float64(each.Used)/float64(each.Limit), each.Name)
		for _, cause := range each.Causes {
			for _, c := range cause.Consumers {
				m.Add(metrics.BudgetConsumer, float64(c.Items), each.Name, cause.Kind, c.Clients.User, c.Clients.ClientID, c.Clients.Host)
			}
		}
	}
}
