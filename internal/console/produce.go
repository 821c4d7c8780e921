package console

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"

	"github.com/dustin/go-humanize/english"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/protocol/recordsize"
	"odradek/broker/protocol/rejection"
	"odradek/internal/admin/browse"
	"odradek/internal/admin/serde"
)

// formData is a key or value as the user entered it.
type formData struct {
	Kind string `json:"kind"` // text, json, base64, null, original, or schema for the topic's latest schema
	Text string `json:"text" console:"long"`
}

// encode returns the bytes to produce. original is the record that is being copied, if any.
func (w formData) encode(of serde.Part, original *kgo.Record) ([]byte, error) {
	part := string(of)
	switch w.Kind {
	case "original":
		if original != nil {
			return of.Of(original), nil
		}
	case "null":
		return nil, nil
	case "text", "schema": // For "schema", serialize converts the text later.
		return []byte(w.Text), nil
	case "json":
		if !json.Valid([]byte(w.Text)) {
			return nil, fieldError(part, "The %s is not valid JSON: %v.", part, json.Unmarshal([]byte(w.Text), new(any)))
		}
		return []byte(w.Text), nil
	case "base64":
		data, err := base64.StdEncoding.DecodeString(strings.Join(strings.Fields(w.Text), ""))
		if err != nil {
			return nil, fieldError(part, "The %s is not valid Base64: %v.", part, err)
		}
		return data, nil
	}
	return nil, httpError(http.StatusBadRequest, fmt.Sprintf("The %s has the unknown format %q.", part, w.Kind))
}

// serialize replaces the JSON in the record's key or value with its encoding in the topic's latest
// schema. It does nothing unless w.Kind is "schema".
func (w formData) serialize(c *call, r *kgo.Record, part serde.Part, message string) error {
	if w.Kind != "schema" {
		return nil
	}
	if c.schemas == nil {
		return errNoRegistry
	}
	encoder, err := c.schemas.serde().WithStyle(serde.Editable).Encoder(c.Context(), part, serde.Selection{Subject: part.Subject(r.Topic), Message: message})
	if err == nil {
		err = encoder.Encode(c.Context(), r)
	}
	if err != nil {
		return fieldError(string(part), "The %s can't be written with the topic's schema: %v.", part, err)
	}
	return nil
}

// produceUnlimited produces a record with a temporary client that has no size limit of its own, so
// that only the broker limits the size. The session's client has franz-go's default limit, which is
// lower than a topic's default max.message.bytes.
func produceUnlimited(c *call, r *kgo.Record, limit recordsize.Limit) error {
	var reasons rejection.Reasons
	observe := reasons.Observe(c.client.OptValue(kgo.Dialer).(rejection.Dialer))
	client, err := kgo.NewClient(append(slices.Concat(c.client.Opts(), recordsize.Unlimited()), observe)...)
	if err != nil {
		return err
	}
	defer client.Close()
	err = client.ProduceSync(c.Context(), r).FirstErr()
	if limit, tooLarge := limit.Rejected(err); tooLarge {
		return httpError(http.StatusConflict, "The broker rejected it: "+limit.Explain(recordsize.Of(r))+".")
	}
	if message := reasons.Message(r, err); message != "" && !errors.Is(err, kerr.TopicAuthorizationFailed) {
		return httpError(http.StatusConflict, "The broker rejected it: "+message)
	}
	return err
}

// recordForm is a record as the user entered it.
type recordForm struct {
	Topic      string
	Partition  input // empty to choose by key, or at random
	Key, Value formData
	// KeyMessage and ValueMessage name a message of a Protobuf schema. The default is its first.
	KeyMessage, ValueMessage string
	Headers                  []string `console:"long"` // lines of the form "name: value"
	// Original is the record with which the form was filled. Displayed text does not determine the
	// bytes, so the parts that the user has not edited are read from the topic again.
	Original *struct {
		Partition int32
		Offset    int64
		Headers   map[int]uint // from the index of an unedited header to its index in the original
	}
}

// original reads the record that is being copied. It returns nil if there is none.
func (f recordForm) original(c *call) (*kgo.Record, error) {
	if f.Original == nil {
		return nil, nil
	}
	return c.recordAt(f.Topic, f.Original.Partition, f.Original.Offset)
}

func (f recordForm) headers(original *kgo.Record) (headers []kgo.RecordHeader, err error) {
	for i, line := range f.Headers {
		name, value, isValid := strings.Cut(line, ":")
		h := kgo.RecordHeader{Key: strings.TrimSpace(name), Value: []byte(strings.TrimSpace(value))}
		if original != nil {
			if at, unedited := f.Original.Headers[i]; unedited && at < uint(len(original.Headers)) {
				h, isValid = original.Headers[at], true
			}
			// A schema ID describes only the original bytes.
			if h.Key == serde.Key.Header() && f.Key.Kind != "original" || h.Key == serde.Value.Header() && f.Value.Kind != "original" {
				continue
			}
		}
		if !isValid {
			return nil, fieldError("headers", "Each line must be NAME: VALUE, got %.40q.", line)
		}
		headers = append(headers, h)
	}
	return headers, nil
}

// record returns the record to produce, without its partition.
func (f recordForm) record(c *call) (*kgo.Record, error) {
	release, ok := largeRequests.Acquire(c.Context(), c.slotUser(), 1)
	if !ok {
		return nil, errBusy
	}
	defer release()
	original, err := f.original(c)
	if err != nil {
		return nil, err
	}
	r := &kgo.Record{Topic: f.Topic}
	if r.Headers, err = f.headers(original); err != nil {
		return nil, err
	}
	if r.Key, err = f.Key.encode(serde.Key, original); err != nil {
		return nil, err
	}
	if r.Value, err = f.Value.encode(serde.Value, original); err != nil {
		return nil, err
	}
	if recordsize.Of(r) > bodyMax {
		return nil, httpError(http.StatusBadRequest, fmt.Sprintf("The console writes records of up to %d MiB. Use odradek produce.", bodyMax>>20))
	}
	if err := f.Key.serialize(c, r, serde.Key, f.KeyMessage); err != nil {
		return nil, err
	}
	return r, f.Value.serialize(c, r, serde.Value, f.ValueMessage)
}

func produceRecord(c *call) (*change, error) {
	params, err := decodeParams[recordForm](c)
	if err != nil {
		return nil, err
	}
	t, err := c.authorizedTopic(params.Topic, kmsg.ACLOperationWrite)
	if err != nil {
		return nil, err
	}
	r, err := params.record(c)
	if err != nil {
		return nil, err
	}
	n, reason := len(t.Partitions), ""
	switch {
	case !params.Partition.isEmpty():
		if r.Partition, err = params.Partition.partition("partition", t); err != nil {
			return nil, err
		}
	case params.Key.Kind == "original": // Its producer may hash keys differently.
		r.Partition, reason = params.Original.Partition, ", like the original"
	case r.Key != nil: // This matches the default partitioner of Kafka's clients.
		r.Partition, reason = int32(kgo.StickyKeyPartitioner(nil).ForTopic(t.Topic).Partition(r, n)), ", by the key"
	default:
		r.Partition, reason = rand.Int32N(int32(n)), ", at random"
	}
	view := c.view(lineMax, false, serde.Editable)
	text := func(shown browse.Text) string {
		if shown.Kind == "null" {
			return "null"
		}
		if shown.Cut {
			shown.Text += "…"
		}
		return fmt.Sprintf("%s: %s", english.Plural(shown.Bytes, "byte", ""), shown.Text)
	}
	limit, size := recordsize.LimitOf(c.Context(), c.client, t.Topic), recordsize.Of(r)
	planned := &change{
		Title: "Produce a record to topic " + t.Topic, Confirm: "Produce", bytes: size, basis: fmt.Sprint(t.ID, n),
		Effects: []effect{{What: "Partition", After: fmt.Sprint(r.Partition) + reason}, {What: "Key", After: text(view.Part(r, serde.Key))}, {What: "Value", After: text(view.Part(r, serde.Value))}},
		apply:   func(c *call) error { return produceUnlimited(c, r, limit) },
	}
	if limit.ExceededBy(size) {
		planned.Warnings = []string{"Before compression, " + limit.Explain(size) + ". It is rejected unless compression makes it fit."}
	}
	for _, h := range r.Headers {
		planned.Effects = append(planned.Effects, effect{What: "Header " + h.Key, After: text(view.Text(h.Value))})
	}
	return planned, nil
}
