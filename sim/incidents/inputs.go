package incidents

import (
	"encoding/base64"
	"slices"
	"unicode/utf8"

	"odradek/chaos"
)

// repeatsMax is how many inputs of a topic are repeated. They are spread over all of them, because a
// pipeline's filter may select only a few.
const repeatsMax = 200

// addPoison puts the poison record after the first third of its topic's inputs.
func (b *builder) addPoison() {
	b.App.Incident.Poison = b.settings.Poison
	b.changeInput(b.settings.PoisonTopic, func(records []chaos.InputRecord) []chaos.InputRecord {
		return slices.Insert(records, len(records)/3, *b.settings.Poison)
	})
}

// repeatInputs repeats some inputs within their batch, and others after they were processed.
func (b *builder) repeatInputs() {
	b.App.Incident.RepeatsInputs = true
	for _, topic := range b.settings.Duplicates {
		b.changeInput(topic, func(records []chaos.InputRecord) (all []chaos.InputRecord) {
			var late []chaos.InputRecord
			stride := (len(records) + repeatsMax - 1) / repeatsMax
			for i, r := range records {
				all = append(all, r)
				switch i % (2 * stride) {
				case 0:
					late = append(late, r)
				case stride:
					all = append(all, r)
				}
			}
			return append(all, late...)
		})
	}
}

// changeInput replaces the first input of a topic by a changed list of its records.
func (b *builder) changeInput(topic string, change func([]chaos.InputRecord) []chaos.InputRecord) {
	b.App.Inputs = slices.Clone(b.App.Inputs)
	input := &b.App.Inputs[slices.IndexFunc(b.App.Inputs, func(in chaos.Input) bool { return in.Topic == topic })]
	records := make([]chaos.InputRecord, input.Len())
	for i := range records {
		key, value := input.Record(i)
		records[i].Key, records[i].KeyBase64 = encodePart(key)
		records[i].Value, records[i].ValueBase64 = encodePart(value)
		if headers := input.RecordHeaders(i); len(headers) > 0 {
			records[i].Headers = &headers
		}
	}
	*input = chaos.Input{Topic: topic, Records: change(records)}
}

// encodePart returns a key or value in one of the two forms that a plan can store.
func encodePart(data []byte) (text *string, encoded string) {
	if data != nil && utf8.Valid(data) {
		return new(string(data)), ""
	}
	return nil, base64.StdEncoding.EncodeToString(data)
}
