package config

import (
	"math"
	"reflect"
	"strconv"
	"testing"
)

// another returns a valid value for a key that differs from its default.
func another(t *testing.T, k *Key) any {
	number, _ := strconv.ParseFloat(k.Default, 64)
	for _, text := range []string{"true", "false", "range", "disabled", "gzip", "sse-s3", "requested", "TLSv1.3", "User:ann", "RULE:a/b/", standardAuthorizer, strconv.FormatInt(int64(number)+1, 10), strconv.FormatInt(int64(number)-1, 10), "0.5", "7", ":9404", "https://a", "some", "t-0:1-2", "4.2", "10.0.0.0/8", "file:///a", "path", "none"} {
		if value, err := k.parse(text); err == nil && text != k.Default {
			return value
		}
	}
	t.Fatalf("%s: no value to try", k.Name)
	return nil
}

func TestEachKeyChangesOnlyItsField(t *testing.T) {
	all := append(new(Node).sections(),
		section{new(Topic), topicKeys}, section{new(Topic), topicDefaultKeys}, section{new(ReplicationLimits), replicationLimitKeys}, section{new(Balancing), balancingKeys}, section{new(demotion), demotionKeys},
		section{new(ConsumerTimes), consumerGroupKeys}, section{new(ShareGroup), shareGroupKeys}, section{new(StreamsGroup), streamsGroupKeys},
		section{new(SASL), saslKeys}, section{new(Mechanism), mechanismKeys}, section{new(TLS), sslKeys})
	for _, s := range all {
		with := func(changed *Key, value any) reflect.Value {
			fields := reflect.New(reflect.TypeOf(s.fields).Elem())
			fill(fields.Interface(), s.keys, func(k *Key) any {
				if k == changed {
					return value
				}
				return k.defaultValue()
			})
			return fields.Elem()
		}
		initial := with(nil, nil)
		for i := range s.keys {
			k := &s.keys[i]
			if k.path == nil {
				continue
			}
			now := with(k, another(t, k))
			if reflect.DeepEqual(now.FieldByIndex(k.path).Interface(), initial.FieldByIndex(k.path).Interface()) {
				t.Errorf("%s does not change its field", k.Name)
			}
			now.FieldByIndex(k.path).Set(initial.FieldByIndex(k.path))
			if !reflect.DeepEqual(now.Interface(), initial.Interface()) {
				t.Errorf("%s changes more than its field: %+v", k.Name, now)
			}
		}
	}
}

func TestValueBeyondItsFieldSaturates(t *testing.T) {
	if got := (Layers{}).ShareGroup(map[string]string{"share.delivery.count.limit": "65536"}).DeliveriesMax; got != math.MaxInt16 {
		t.Errorf("DeliveriesMax = %d, want %d", got, math.MaxInt16)
	}
}
