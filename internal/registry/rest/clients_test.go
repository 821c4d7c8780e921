package rest

import (
	"errors"
	"slices"
	"testing"

	"github.com/twmb/avro"
	"github.com/twmb/franz-go/pkg/sr"

	"odradek/broker/base/testutil"
)

// schemaError returns franz-go's error for the code in a response error, or nil.
func schemaError(err error) *sr.Error {
	if response, ok := errors.AsType[*sr.ResponseError](err); ok {
		return response.SchemaError()
	}
	return nil
}

// franzGo returns a franz-go client of a new registry. Clients in other languages are tested in
// compat/checks.
func franzGo(t *testing.T) *sr.Client {
	client, err := sr.NewClient(sr.URLs(server(t)), sr.BasicAuth("root", "x"))
	testutil.Must(t, err)
	return client
}

func TestFranzGoManagesASubject(t *testing.T) {
	client := franzGo(t)
	ctx := t.Context()
	city, err := client.CreateSchema(ctx, "city", sr.Schema{Type: sr.TypeProtobuf, Schema: `syntax = "proto3"; package p; message City { string name = 1; }`})
	testutil.Must(t, err)
	order := sr.Schema{Type: sr.TypeProtobuf, Schema: `syntax = "proto3"; import "city.proto"; message Order { p.City to = 1; }`,
		References: []sr.SchemaReference{{Name: "city.proto", Subject: "city", Version: city.Version}}}
	created, err := client.CreateSchema(ctx, "orders-value", order)
	testutil.Must(t, err)
	if again, err := client.LookupSchema(ctx, "orders-value", order); err != nil || again.ID != created.ID || again.Version != 1 {
		t.Errorf("LookupSchema returned %+v and error %v, want version 1 with ID %d", again, err, created.ID)
	}
	if referrers, err := client.SchemaReferences(ctx, "city", 1); err != nil || len(referrers) != 1 || referrers[0].Subject != "orders-value" {
		t.Errorf("SchemaReferences returned %+v and error %v, want only orders-value", referrers, err)
	}

	other := sr.Schema{Type: sr.TypeProtobuf, Schema: `syntax = "proto3"; message Order { string to = 1; }`}
	if verdict, err := client.CheckCompatibility(sr.WithParams(ctx, sr.Verbose), "orders-value", -1, other); err != nil || verdict.Is || len(verdict.Messages) == 0 {
		t.Errorf("CheckCompatibility returned %+v and error %v, want an incompatibility with reasons", verdict, err)
	}
	if _, err = client.CreateSchema(ctx, "orders-value", other); schemaError(err) != sr.ErrIncompatibleSchema {
		t.Errorf("registering an incompatible schema returned %v, want ErrIncompatibleSchema", err)
	}
	for _, result := range client.SetCompatibility(ctx, sr.SetCompatibility{Level: sr.CompatNone}, "orders-value") {
		testutil.Must(t, result.Err)
	}
	created, err = client.CreateSchema(ctx, "orders-value", other)
	testutil.Must(t, err)
	if created.Version != 2 {
		t.Errorf("got version %d, want 2", created.Version)
	}

	if all, err := client.AllSchemas(ctx); err != nil || len(all) != 3 {
		t.Errorf("got %d schemas and error %v, want 3", len(all), err)
	}
	if types, err := client.SupportedTypes(ctx); err != nil || !slices.Contains(types, sr.TypeJSON) {
		t.Errorf("got types %v and error %v, want a list with JSON", types, err)
	}
	deleted, err := client.DeleteSubject(ctx, "orders-value", sr.SoftDelete)
	testutil.Must(t, err)
	if !slices.Equal(deleted, []int{1, 2}) {
		t.Errorf("deleted versions %v, want [1 2]", deleted)
	}
	if _, err := client.SubjectVersions(ctx, "orders-value"); schemaError(err) != sr.ErrSubjectNotFound {
		t.Errorf("listing the versions of a deleted subject returned %v, want ErrSubjectNotFound", err)
	}
	_, err = client.DeleteSubject(ctx, "orders-value", sr.HardDelete)
	testutil.Must(t, err)
}

// TestFranzGoImportsASubject copies a subject into a context with its IDs, as in a migration
// between registries.
func TestFranzGoImportsASubject(t *testing.T) {
	client := franzGo(t)
	ctx, copied := t.Context(), sr.InContext(t.Context(), ".copied")
	_, err := client.CreateSchema(ctx, "other", sr.Schema{Schema: `"int"`})
	testutil.Must(t, err)
	from, err := client.CreateSchema(ctx, "orders-value", sr.Schema{Schema: `"string"`})
	testutil.Must(t, err)

	imported := func() error {
		_, err := client.CreateSchemaWithIDAndVersion(copied, "orders-value", from.Schema, from.ID, from.Version)
		return err
	}
	if err := imported(); schemaError(err) != sr.ErrOperationNotPermitted {
		t.Errorf("registering with an ID outside IMPORT mode returned %v, want ErrOperationNotPermitted", err)
	}
	for _, mode := range []sr.Mode{sr.ModeImport, sr.ModeReadOnly} {
		for _, result := range client.SetMode(copied, mode, "orders-value") {
			testutil.Must(t, result.Err)
		}
		if now := client.Mode(copied, "orders-value")[0]; now.Err != nil || now.Mode != mode {
			t.Errorf("got mode %v, want %v (error %v)", now.Mode, mode, now.Err)
		}
		if mode == sr.ModeImport {
			testutil.Must(t, imported())
		}
	}
	if _, err := client.CreateSchema(copied, "orders-value", sr.Schema{Schema: `"bytes"`}); schemaError(err) != sr.ErrOperationNotPermitted {
		t.Errorf("registering under a read-only subject returned %v, want ErrOperationNotPermitted", err)
	}

	if names, err := client.Contexts(ctx); err != nil || !slices.Equal(names, []string{".", ".copied"}) {
		t.Errorf("got contexts %q and error %v, want . and .copied", names, err)
	}
	to, err := client.SchemaByVersion(copied, "orders-value", 1)
	testutil.Must(t, err)
	if to.ID != from.ID || to.GUID != from.GUID || to.Schema.Schema != from.Schema.Schema {
		t.Errorf("imported %+v as %+v, want the same ID, GUID and text", from, to)
	}
	want := []sr.ContextID{{Context: ".", ID: from.ID}, {Context: ".copied", ID: from.ID}}
	if ids, err := client.SchemaIDsByGUID(ctx, from.GUID); err != nil || !slices.Equal(ids, want) {
		t.Errorf("got IDs %+v and error %v, want %+v", ids, err, want)
	}
}

// TestFranzGoDecodesByID decodes a record using only its schema ID and the registry.
func TestFranzGoDecodesByID(t *testing.T) {
	client := franzGo(t)
	type order struct {
		ID int64 `avro:"id"`
	}
	const text = `{"type":"record","name":"Order","fields":[{"name":"id","type":"long"}]}`
	written, err := client.CreateSchema(t.Context(), "orders-value", sr.Schema{Schema: text})
	testutil.Must(t, err)
	serde := func(id int, text string) *sr.Serde {
		schema, err := avro.Parse(text)
		testutil.Must(t, err)
		s := sr.NewSerde()
		s.Register(id, order{}, sr.EncodeFn(func(v any) ([]byte, error) { return schema.Encode(v) }), sr.DecodeFn(func(b []byte, v any) error {
			_, err := schema.Decode(b, v)
			return err
		}))
		return s
	}
	record, err := serde(written.ID, text).Encode(order{7})
	testutil.Must(t, err)

	id, _, err := new(sr.Serde).DecodeID(record)
	testutil.Must(t, err)
	found, err := client.SchemaByID(t.Context(), id)
	testutil.Must(t, err)
	var got order
	testutil.Must(t, serde(id, found.Schema).Decode(record, &got))
	if got.ID != 7 {
		t.Errorf("decoded %+v, want ID 7", got)
	}
}
