package undo

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/dustin/go-humanize/english"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/base/pause"
	"odradek/broker/protocol/changes"
	"odradek/cmd/internal/cli/remote"
)

// holdRenewal is how often a hold is renewed while the command waits or reads.
const holdRenewal = changes.HoldDuration / 10

// heldAppend appends displaced topics while the cluster holds the producers of their former name, so
// that no later record of a key precedes the appended ones.
type heldAppend struct {
	*undoer
	name    string
	selects func(*keptTopic) bool
	// exchange, unless it is nil, displaces those topics first. prepare runs before that.
	exchange *undoer
	prepare  func(context.Context) error
}

// addToPlan fails unless every broker can hold the producers.
func (h *heldAppend) addToPlan(ctx context.Context) error {
	if _, err := h.listProducers(ctx, h.name); err != nil {
		return err
	}
	addf(&h.Notes, "The producers of %s wait until the records are appended, also if this command is interrupted.", h.name)
	h.actions = append(h.actions, h.run)
	return nil
}

// listProducers returns the connected producers of a name that awaits an undo. All brokers must respond.
func (u *undoer) listProducers(ctx context.Context, name string) (producers []changes.Producer, err error) {
	cluster, err := remote.Metadata(ctx, u.client)
	if err != nil {
		return nil, err
	}
	for _, b := range cluster.Brokers {
		found, err := changes.Call[[]changes.Producer](ctx, u.client.Broker(int(b.NodeID)), changes.OpHold, changes.Target{Name: name, Hold: changes.HoldStart, ValidateOnly: true})
		if err != nil {
			return nil, fmt.Errorf("node %d can't hold the producers of %s: %w", b.NodeID, name, explainOldRelease(err))
		}
		producers = append(producers, found...)
	}
	return producers, nil
}

func explainOldRelease(err error) error {
	if errors.Is(err, kerr.InvalidRequest) {
		return errors.New("a node runs a release before 0.9.0; complete the upgrade, or stop the producers and use that release's command")
	}
	return err
}

func (u *undoer) changeHold(ctx context.Context, name string, change changes.Hold) error {
	_, err := changes.CallAny[any](ctx, u.client, changes.OpHold, changes.Target{Name: name, Hold: change})
	return err
}

func (u *undoer) isHeld(ctx context.Context, name string) (bool, error) {
	_, err := changes.CallAny[any](ctx, u.client, changes.OpHold, changes.Target{Name: name, Hold: changes.HoldRenew, ValidateOnly: true})
	if errors.Is(err, kerr.ProducerFenced) {
		return false, nil
	}
	return err == nil, err
}

func (h *heldAppend) run(ctx context.Context) error {
	// A broker responds once it knows of the hold.
	if _, err := changes.CallAll[any](ctx, h.client, changes.OpHold, changes.Target{Name: h.name, Hold: changes.HoldStart}); err != nil {
		return err
	}
	renewing, stop := context.WithCancel(ctx)
	defer stop()
	go func() {
		for pause.For(renewing, holdRenewal) {
			_ = h.changeHold(renewing, h.name, changes.HoldRenew) // the append notices if the hold has ended
		}
	}()
	if h.prepare != nil {
		if err := h.prepare(ctx); err != nil {
			return errors.Join(err, h.release(ctx))
		}
		h.prepare = nil // a retry may follow the exchange
	}
	if err := h.exchangeAndAppend(ctx); err != nil {
		return fmt.Errorf("%w\nThe producers of %s stay held, to keep the order of their records. To release them, remove the cause and repeat this command", err, h.name)
	}
	all, err := h.keptTopics(ctx, changes.KeptQuery{Live: true})
	if err != nil {
		return err
	}
	if slices.ContainsFunc(all, func(t *keptTopic) bool { return t.DisplacedFrom == h.name && t.AwaitsAppend() && !h.selects(t) }) {
		addf(&h.Unreverted, "Further topics await their append, so the producers of %s stay held. Run: odradek undo --topic %[1]s --append", h.name)
		return nil
	}
	return h.release(ctx)
}

func (h *heldAppend) release(ctx context.Context) error {
	ctx = context.WithoutCancel(ctx)
	return h.retrier.Do(ctx, h.client, nil, func() error {
		_, err := changes.CallAll[any](ctx, h.client, changes.OpHold, changes.Target{Name: h.name, Hold: changes.HoldRelease})
		return err
	})
}

// exchangeAndAppend plans the append again, because only now are the records of both topics final.
func (h *heldAppend) exchangeAndAppend(ctx context.Context) (err error) {
	if h.exchange != nil {
		if err := h.exchange.runActions(ctx); err != nil {
			return err
		}
	}
	// A new client has cached nothing about the topic that had the name before. It does not compress,
	// because a topic's consumers may lack a codec that its own producers don't use.
	part := h.newPart()
	part.client, err = kgo.NewClient(append(slices.Clone(h.client.Opts()), kgo.ClientID(changes.AppendClientID), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchMaxBytesFn(part.batchBytesMax), kgo.ProducerBatchCompression(kgo.NoCompression()))...)
	if err != nil {
		return err
	}
	defer part.client.Close()
	appenders, err := h.inspectSources(ctx, part)
	if err != nil {
		return err
	}
	// The sources are deleted last, because a repetition needs the older ones to recognize retries.
	var appended []*keptTopic
	for _, a := range appenders {
		if err := a.copyAll(ctx); err != nil {
			return err
		}
		if err := a.retrier.Do(ctx, a.client, nil, func() error { return a.markAppended(ctx, a.source) }); err != nil {
			return err
		}
		if a.records > 0 {
			addf(&h.Next, "Appended %s to %s.", english.Plural(int(a.records), "record", ""), h.name)
		}
		for _, t := range append(a.older, a.source) {
			if (t == a.source || t.Appended && t.LiveAs != "") && !slices.Contains(appended, t) {
				appended = append(appended, t)
			}
		}
	}
	for _, t := range appended {
		if err := h.retrier.Do(ctx, part.client, nil, func() error { return part.retireDisplaced(ctx, t) }); err != nil {
			return err
		}
	}
	return nil
}

// inspectSources returns the appenders once all their sources exist, and restores those that don't.
func (h *heldAppend) inspectSources(ctx context.Context, part *undoer) (appenders []*appender, err error) {
	for {
		err := h.retrier.Do(ctx, part.client, nil, func() (err error) {
			part.plan = plan{}
			appenders, err = part.planSources(ctx, func(t *keptTopic) bool { return t.DisplacedFrom == h.name && h.selects(t) })
			return err
		})
		if err != nil {
			return nil, err
		}
		for _, conflict := range part.Conflicts {
			if !h.force {
				return nil, fmt.Errorf("nothing was appended to %s because of a conflict: %s To proceed anyway, add --force", h.name, conflict)
			} else if !slices.Contains(h.Conflicts, conflict) {
				addf(&h.Next, "Conflict: %s", conflict)
			}
		}
		if len(part.actions) == 0 {
			h.Unreverted = append(h.Unreverted, slices.DeleteFunc(part.Unreverted, func(line string) bool { return slices.Contains(h.Unreverted, line) })...)
			return appenders, nil
		}
		if err := part.runActions(ctx); err != nil {
			return nil, err
		}
	}
}

func (u *undoer) batchBytesMax(topic string) int32 {
	if limit, known := u.batchLimits.Load(topic); known {
		return limit.(int32)
	}
	return chunkBytes
}
