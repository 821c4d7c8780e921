package api

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/config"
	"odradek/broker/metadata"
	"odradek/broker/metadata/metadatatest"
	"odradek/broker/record"
)

// onlyFirst allows only schema 1, and returns an error for the subject late-value.
type onlyFirst struct{}

func (onlyFirst) Refuse(_ context.Context, subject string, schemas []string) (map[string]string, error) {
	if subject == "late-value" {
		return nil, errors.New("starting")
	}
	reasons := map[string]string{}
	for _, each := range schemas {
		if each != "\x00\x00\x00\x00\x01" {
			reasons[each] = "no schema of " + subject
		}
	}
	return reasons, nil
}

func TestCheckSchemasRejectsDisallowedSchemas(t *testing.T) {
	img := metadata.NewImage()
	for topic, key := range map[string]string{"t": config.ValueSchemaValidation, "late": config.ValueSchemaValidation, "k": config.KeySchemaValidation} {
		metadatatest.SetTopicConfig(img, topic, map[string]string{key: "true"})
	}
	h := &Handler{Config: Config{Schemas: onlyFirst{}, Logger: slog.New(slog.DiscardHandler)}}
	const good, bad = "\x00\x00\x00\x00\x01data", "\x00\x00\x00\x00\x02data"
	for _, c := range []struct {
		topic   string
		values  []string // "" for null
		err     error
		indexes []int32
	}{
		{"t", []string{good, "", good}, nil, nil},
		{"t", []string{good, bad, "text", ""}, kerr.InvalidRecord, []int32{1, 2}},
		{"k", []string{bad}, nil, nil}, // only keys are validated, and there are none
		{"other", []string{bad}, nil, nil},
		{"late", []string{good}, kerr.RequestTimedOut, nil},
	} {
		b := record.NewBuilder()
		for _, value := range c.values {
			r := record.Record{Value: []byte(value)}
			if value == "" {
				r.Value = nil
			}
			b.Append(r)
		}
		batch, err := b.Build()
		if err != nil {
			t.Fatal(err)
		}
		result := h.checkSchemas(t.Context(), img, c.topic, batch)
		if result == nil {
			if c.err != nil {
				t.Errorf("topic %s accepted %q, want a rejection", c.topic, c.values)
			}
			continue
		}
		var indexes []int32
		if result.InvalidRecords != nil {
			indexes = result.InvalidRecords.Indexes
			if result.InvalidRecords.Reason != "no schema of "+c.topic+"-value" {
				t.Errorf("reason = %q, want the one from Schemas.Refuse", result.InvalidRecords.Reason)
			}
		}
		if !errors.Is(result.Err, c.err) || c.err == nil || !slices.Equal(indexes, c.indexes) {
			t.Errorf("topic %s, values %q: got %v for records %v, want %v for %v", c.topic, c.values, result.Err, indexes, c.err, c.indexes)
		}
	}
}
