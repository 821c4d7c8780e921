package clusterfiles

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"odradek/broker/config"
	"odradek/sim/durability"
)

// The simulated keys of a producer: that of Java, followed by the other names that librdkafka has for it.
var (
	acksKeys        = []string{"acks", "request.required.acks"}
	idempotenceKeys = []string{"enable.idempotence"}
	inFlightKeys    = []string{"max.in.flight.requests.per.connection", "max.in.flight"}
	lingerKeys      = []string{"linger.ms", "queue.buffering.max.ms"}
	batchKeys       = []string{"batch.size"}
	codecKeys       = []string{"compression.type", "compression.codec"}
	producerKeys    = slices.Concat(acksKeys, idempotenceKeys, inFlightKeys, lingerKeys, batchKeys, codecKeys)

	retriesKeys = []string{"retries", "message.send.max.retries"}
	// timingKeys have no equivalent in a plan.
	timingKeys = append([]string{"delivery.timeout.ms", "message.timeout.ms", "request.timeout.ms", "retry.backoff.ms", "retry.backoff.max.ms"}, retriesKeys...)
)

// A producerFile keeps the first error in a producer's settings. Its errors quote no value, because a
// stray backslash can join a secret to one.
type producerFile struct {
	properties
	err error
}

func (f *producerFile) word(keys []string, otherwise string, allowed ...string) string {
	p, isSet := f.get(keys...)
	if !isSet {
		return otherwise
	}
	value := strings.ToLower(p.Value)
	if !slices.Contains(allowed, value) {
		f.err = cmp.Or(f.err, fmt.Errorf("%s: %s must be one of %s", p.Origin, p.Key, strings.Join(allowed, ", ")))
	}
	return value
}

func (f *producerFile) number(keys []string, otherwise, least, most float64) float64 {
	p, isSet := f.get(keys...)
	if !isSet {
		return otherwise
	}
	n, err := strconv.ParseFloat(p.Value, 64)
	if err != nil || !(n >= least && n <= most) {
		f.err = cmp.Or(f.err, fmt.Errorf("%s: %s must be a number between %.0f and %.0f for a simulation", p.Origin, p.Key, least, most))
	}
	return n
}

// readProducer reads the producer's settings. Those that are not set have the defaults of Java's producer.
func (r *reader) readProducer() (err error) {
	var f producerFile
	if r.files.Producer != "" {
		isKnown := func(key string) bool {
			return config.IsClientKey(key) && !isBrokerKey(key) || slices.Contains(producerKeys, key) || slices.Contains(timingKeys, key)
		}
		if f.properties, err = readProperties(r.files.Producer, "producer", isKnown); err != nil {
			return err
		}
	}
	for _, p := range f.all {
		if strings.HasSuffix(p.Key, ".acks") && !slices.Contains(acksKeys, p.Key) {
			return fmt.Errorf("%s: %s is not a key of a producer: remove the prefix from the producer's keys", p.Origin, f.names[p.Key])
		}
	}
	inFlight := int(f.number(inFlightKeys, 5, 1, 1<<31-1))
	p := durability.Producer{
		Acks:        strings.Replace(f.word(acksKeys, "all", "all", "-1", "1", "0"), "-1", "all", 1),
		Compression: f.word(codecKeys, "none", "none", "gzip", "snappy", "lz4", "zstd"),
		MaxInFlight: min(inFlight, inFlightMax),
		BatchBytes:  max(int(f.number(batchKeys, 16384, 0, 16<<20)), 1),
		Linger:      time.Duration(f.number(lingerKeys, 5, 0, 5000) * float64(time.Millisecond)),
	}
	retries, _ := f.get(retriesKeys...)
	possible := p.Acks == "all" && inFlight <= 5 && retries.Value != "0"
	p.Idempotent = f.word(idempotenceKeys, strconv.FormatBool(possible), "true", "false") == "true"
	if at, _ := f.get(idempotenceKeys...); p.Idempotent && !possible {
		f.err = cmp.Or(f.err, fmt.Errorf("%s: %s=true needs acks=all, retries, and at most 5 requests in flight", at.Origin, at.Key))
	}
	r.producer = p
	r.describeProducer(f.properties, inFlight)
	return f.err
}

// inFlightMax is the limit of a plan. A simulated producer sends too little to reach it.
const inFlightMax = 100

func (r *reader) describeProducer(f properties, inFlight int) {
	p := r.producer
	text := fmt.Sprintf("acks=%s enable.idempotence=%t max.in.flight.requests.per.connection=%d linger.ms=%g batch.size=%d compression.type=%s.",
		p.Acks, p.Idempotent, inFlight, float64(p.Linger)/float64(time.Millisecond), p.BatchBytes, p.Compression)
	if _, isSet := f.get(acksKeys...); !isSet {
		text += " acks is not set: this is the default of Java since 3.0, and some clients use 1."
	}
	if _, isSet := f.get(idempotenceKeys...); !isSet && p.Idempotent {
		text += " Idempotence is Java's default, and is off in librdkafka."
	}
	r.note("producer", text)
	r.omit(r.files.Producer, "although they change duplicates and stops (the simulated producer retries for 12 s, and a request times out after 3 s)",
		f.keys(func(key string) bool { return slices.Contains(timingKeys, key) }))
	r.omit(r.files.Producer, "because the simulated producer does not have them",
		f.keys(func(key string) bool { return !slices.Contains(timingKeys, key) && !slices.Contains(producerKeys, key) }))
}
