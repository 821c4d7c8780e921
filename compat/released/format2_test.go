package released

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/internal/mirror"
	"odradek/internal/registry"
	"odradek/internal/registry/store"
)

// This file writes and prints what format 2 stores in addition to Fill. It is separate from Fill,
// which must also work on brokers of release 061cb47.

// fillFormat2 adds ACLs, schemas and a mirror topic.
func fillFormat2(ctx context.Context, t *testing.T, address string) {
	t.Helper()
	source, stop := serve(t, t.TempDir(), false)
	defer stop()
	if err := errors.Join(addACLs(ctx, address), addSchemas(ctx, address), addMirror(ctx, source, address)); err != nil {
		t.Fatal(err)
	}
}

func addACLs(ctx context.Context, address string) error {
	cl, err := client(address)
	if err != nil {
		return err
	}
	defer cl.Close()
	for _, acls := range []*kadm.ACLBuilder{
		kadm.NewACLs().Allow("User:alice").AllowHosts("10.1.2.3").Topics("plain").Groups("my-group").Operations(kadm.OpRead).ResourcePatternType(kadm.ACLPatternLiteral),
		kadm.NewACLs().Deny("User:mallory").Topics("orders.").Operations(kadm.OpWrite).ResourcePatternType(kadm.ACLPatternPrefixed),
	} {
		results, err := kadm.NewClient(cl).CreateACLs(ctx, acls)
		for _, result := range results {
			err = errors.Join(err, result.Err)
		}
		if err != nil {
			return fmt.Errorf("create ACLs: %w", err)
		}
	}
	return nil
}

func addSchemas(ctx context.Context, address string) error {
	r := registry.Open([]kgo.Opt{kgo.SeedBrokers(address)}, 1, slog.New(slog.DiscardHandler))
	defer r.Close()
	type change = func(*store.State) ([]store.Record, error)
	register := func(subject, language, schema string) change {
		return func(s *store.State) ([]store.Record, error) {
			_, records, err := s.Register(subject, store.Registration{Type: language, Schema: schema}, false, false)
			return records, err
		}
	}
	for _, each := range []change{
		register("orders-value", "AVRO", `{"type":"record","name":"Order","fields":[{"name":"item","type":"string"}]}`),
		register("orders-value", "AVRO", `{"type":"record","name":"Order","fields":[{"name":"item","type":"string"},{"name":"count","type":"int","default":1}]}`),
		register("events-value", "JSON", `{"type":"object","properties":{"name":{"type":"string"}}}`),
		register("metrics-value", "PROTOBUF", `syntax = "proto3"; message Sample { double value = 1; }`),
		register("retired-key", "AVRO", `"long"`),
		func(s *store.State) ([]store.Record, error) {
			_, records, err := s.DeleteSubject("retired-key", false)
			return records, err
		},
		func(s *store.State) ([]store.Record, error) {
			_, records, err := s.SetConfig("orders-value", []byte(`{"compatibility":"FULL"}`))
			return records, err
		},
	} {
		if err := r.Change(ctx, each); err != nil {
			return fmt.Errorf("write schemas: %w", err)
		}
	}
	return nil
}

func addMirror(ctx context.Context, source, target string) error {
	const topic = "mirrored"
	cl, err := client(source)
	if err != nil {
		return err
	}
	defer cl.Close()
	if _, err := kadm.NewClient(cl).CreateTopic(ctx, 2, 1, map[string]*string{"retention.ms": value("-1")}, topic); err != nil {
		return err
	}
	if err := write(ctx, source, topic, "source", 10); err != nil {
		return err
	}
	selection, err := mirror.NewSelection(topic, "", "")
	if err != nil {
		return err
	}
	link, err := mirror.Open(ctx, mirror.Options{Source: []kgo.Opt{kgo.SeedBrokers(source)}, Target: []kgo.Opt{kgo.SeedBrokers(target)}, Selection: selection})
	if err != nil {
		return err
	}
	defer link.Close()
	running, cancel := context.WithCancel(ctx)
	stopped := make(chan error)
	go func() { stopped <- link.Run(running) }()
	err = link.CatchUp(ctx)
	cancel()
	return errors.Join(err, <-stopped)
}

// printFormat2 returns lines for the ACLs and the schemas. Print covers the mirror topic.
func printFormat2(ctx context.Context, address string) ([]string, error) {
	cl, err := client(address)
	if err != nil {
		return nil, err
	}
	defer cl.Close()
	p := &printer{address: address, adm: kadm.NewClient(cl)}
	err = errors.Join(p.acls(ctx), p.schemas(ctx))
	return p.lines, errors.Join(err, p.failure)
}

func (p *printer) acls(ctx context.Context) error {
	all := kadm.NewACLs().AnyResource().ResourcePatternType(kadm.ACLPatternAny).Allow().AllowHosts().Deny().DenyHosts().Operations()
	results, err := p.adm.DescribeACLs(ctx, all)
	for _, result := range results {
		err = errors.Join(err, result.Err)
		for _, a := range result.Described {
			p.line("acl", fmt.Sprintln(a.Permission, a.Principal, a.Host, a.Operation, a.Type, a.Pattern, a.Name))
		}
	}
	return err
}

// schemas replays the registry's topic. Starting a registry would append to it.
func (p *printer) schemas(ctx context.Context) error {
	topics, err := p.adm.ListTopics(ctx)
	if err != nil || !topics.Has(registry.Topic) {
		return err
	}
	ends, err := p.adm.ListEndOffsets(ctx, registry.Topic)
	if err = errors.Join(err, ends.Error()); err != nil {
		return err
	}
	reader, err := client(p.address, kgo.ConsumeTopics(registry.Topic))
	if err != nil {
		return err
	}
	defer reader.Close()
	state := store.New(registry.Languages)
	for next := int64(0); next < ends[registry.Topic][0].Offset; {
		fetches := reader.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return err
		}
		for _, r := range fetches.Records() {
			if err := state.Apply(r.Key, r.Value, r.Timestamp.UnixMilli()); err != nil {
				return err
			}
			next = r.Offset + 1
		}
	}
	for _, v := range state.All("", store.WithDeleted, false) {
		p.line("schema", map[string]any{
			"subject": v.Subject, "version": v.Number, "id": v.ID, "deleted": v.Deleted, "text": v.Text,
			"compatibility": state.ConfigInScope(v.Subject).Level,
		})
	}
	return nil
}
