package config

import (
	"math"
	"reflect"
	"regexp"
	"strconv"
	"testing"
	"time"

	"odradek/broker/base/clamp"
)

// durationsOf collects all durations in a configuration struct, by field path.
func durationsOf(path string, v reflect.Value, into map[string]time.Duration) {
	switch {
	case v.Type() == reflect.TypeFor[time.Duration]():
		into[path] = time.Duration(v.Int())
	case v.Kind() == reflect.Struct:
		for i := range v.NumField() {
			durationsOf(path+"."+v.Type().Field(i).Name, v.Field(i), into)
		}
	}
}

// In any unit, a larger number never yields a shorter duration, and no duration is negative.
func TestDurationsDoNotOverflow(t *testing.T) {
	isTime := regexp.MustCompile(`\.(ms|seconds|minutes|hours)$`)
	load := func(key, value string) (map[string]time.Duration, bool) {
		static, _, err := Load(settings("node.id=1", "log.dirs=/d", key+"="+value))
		times := map[string]time.Duration{}
		if err == nil {
			durationsOf("Node", reflect.ValueOf(static.Node()), times)
			durationsOf("ConsumerTimes", reflect.ValueOf(static.Layers(nil, nil).ConsumerTimes(nil)), times)
			durationsOf("ShareGroup", reflect.ValueOf(static.Layers(nil, nil).ShareGroup(nil)), times)
			durationsOf("StreamsGroup", reflect.ValueOf(static.Layers(nil, nil).StreamsGroup(nil)), times)
		}
		return times, err == nil
	}
	initial, _ := load("num.partitions", "1")
	changed := 0
	for _, k := range Keys(ScopeBroker) {
		if !isTime.MatchString(k.Name) {
			continue
		}
		for _, number := range []int64{math.MaxInt64, math.MaxInt64 / 1000, 1 << 44, math.MaxInt32, -1, math.MinInt64} {
			times, ok := load(k.Name, strconv.FormatInt(number, 10))
			for field, d := range times {
				if d < 0 || d > clamp.Forever || number > 0 && initial[field] < clamp.Forever && d < initial[field] {
					t.Errorf("%s=%d: %s is %v and its default is %v, want no overflow", k.Name, number, field, d, initial[field])
				}
				if ok && d != initial[field] {
					changed++
				}
			}
		}
	}
	if changed < 50 {
		t.Errorf("only %d times were changed", changed)
	}
	for key, field := range map[string]string{"connections.max.idle.ms": "Node.ConnectionIdle", "replica.high.watermark.checkpoint.interval.ms": "Node.Replicas.HighWatermarkCheckpoint"} {
		if times, ok := load(key, "-1"); !ok || times[field] != clamp.Forever {
			t.Errorf("%s=-1 gives a duration of %v, want no limit", key, times[field])
		}
	}
}
