package api

import (
	"context"
	"errors"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/commitlog"
	"odradek/broker/config"
	"odradek/broker/metadata"
	"odradek/broker/record"
	"odradek/broker/replica"
)

// Schemas decides which schemas records may use. The schema registry implements it.
type Schemas interface {
	// Refuse checks whether records of a subject may use the given schemas. It returns the reason
	// for each schema that is not allowed, and omits the allowed ones. An error means that the
	// schemas cannot be checked at the moment.
	//
	// Each schema is identified by the prefix that serializers write: a zero byte and a four-byte
	// ID, or the byte 1 and a GUID. The empty string stands for a record without a schema.
	Refuse(ctx context.Context, subject string, schemas []string) (reasons map[string]string, err error)
}

const (
	schemaIDSize, schemaGUIDSize = 5, 17
	// schemasMax is the maximum number of distinct schemas in a batch.
	schemasMax = 1_000
)

// validation describes schema validation for either the keys or the values of records: the topic
// configuration key that enables it, the subject's suffix, and the record header that may hold the
// schema ID.
type validation struct {
	key, suffix, header string
	data                func(record.Record) []byte
}

var validations = []validation{
	{config.KeySchemaValidation, "-key", "__key_schema_id", func(r record.Record) []byte { return r.Key }},
	{config.ValueSchemaValidation, "-value", "__value_schema_id", func(r record.Record) []byte { return r.Value }},
}

// schema returns the schema identifier of the record's key or value. Null data needs no schema.
func (v *validation) schema(r record.Record) (name string, needed bool) {
	data := v.data(r)
	if data == nil {
		return "", false
	}
	if value, found := r.LastHeader(v.header); found {
		data = value
	}
	switch {
	case len(data) >= schemaIDSize && data[0] == 0:
		return string(data[:schemaIDSize]), true
	case len(data) >= schemaGUIDSize && data[0] == 1:
		return string(data[:schemaGUIDSize]), true
	}
	return "", true
}

// checkSchemas returns a failed result if a record uses a schema that its topic does not allow, and
// otherwise nil. Malformed batches are left for the partition leader to reject.
func (h *Handler) checkSchemas(ctx context.Context, img *metadata.Image, topic string, records []byte) *replica.AppendResult {
	set := img.TopicConfig(topic)
	for i := range validations {
		v := &validations[i]
		if !strings.EqualFold(set[v.key], "true") {
			continue
		}
		result := failedAppend(nil)
		if result.InvalidRecords, result.Err = h.invalidSchemas(ctx, v, topic, records); result.Err != nil {
			return &result
		}
	}
	return nil
}

func (h *Handler) invalidSchemas(ctx context.Context, v *validation, topic string, records []byte) (*commitlog.InvalidRecordsError, error) {
	var names []string
	seen := map[string]bool{}
	if err := commitlog.Skim(records, func(r record.Record) bool {
		if name, needed := v.schema(r); needed && !seen[name] {
			seen[name], names = true, append(names, name)
		}
		return len(names) <= schemasMax
	}); err != nil || len(names) == 0 {
		return nil, nil
	}
	if len(names) > schemasMax {
		return nil, kerr.InvalidRecord
	}
	reasons, err := h.Schemas.Refuse(ctx, topic+v.suffix, names)
	if err != nil {
		h.Logger.Warn("schema validation is unavailable, rejecting records with a retriable error", "topic", topic, "error", err)
		return nil, kerr.RequestTimedOut // makes the producer retry
	}
	if len(reasons) == 0 {
		return nil, nil
	}
	invalid, index := &commitlog.InvalidRecordsError{Kind: record.ErrInvalid}, int32(0)
	err = commitlog.Skim(records, func(r record.Record) bool {
		if name, needed := v.schema(r); needed && reasons[name] != "" {
			if invalid.Add(index); invalid.Reason == "" {
				invalid.Reason = reasons[name]
			}
		}
		index++
		return true
	})
	return invalid, errors.Join(err, kerr.InvalidRecord)
}
