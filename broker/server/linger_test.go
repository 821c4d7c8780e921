package server

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// replicationTime is how long lingerProducer's server takes to complete a request, by default.
const replicationTime = 5 * time.Millisecond

// lingerProducer models a Kafka producer. Each millisecond, it sends all buffered records in one request
// if fewer than inFlight requests are outstanding.
type lingerProducer struct {
	partitions, inFlight, recordBytes int
	// perMs is how many records the application creates each millisecond. With threads, it instead has
	// that many threads, which each wait for the acknowledgement of their record.
	perMs, threads int
	acks           int16
	transactional  bool
	// replication is how long the server takes for a request. Some take only quickest.
	replication, quickest time.Duration

	server             *Server
	client             *client
	responses          chan struct{}
	buffered, nextPart int
	sent               []sentRequest // outstanding, oldest first
	groups             chan struct{} // has an element for each call of the handler
}

type sentRequest struct {
	at      time.Time
	records int
}

// lingerResult describes one call of lingerProducer.run.
type lingerResult struct {
	records, groups int
	latencyMax      time.Duration
}

func keyedProducer() *lingerProducer {
	return &lingerProducer{partitions: 32, inFlight: 5, recordBytes: 100, perMs: 2, acks: -1, replication: replicationTime, quickest: 750 * time.Microsecond}
}

func (p *lingerProducer) start(t *testing.T) {
	p.responses, p.groups = make(chan struct{}, p.inFlight), make(chan struct{}, 1<<20)
	handled := 0
	server, network := start(t, Config{Handler: handlerFunc(func(_ context.Context, call *Call) {
		var calls []*Call
		for ; call != nil; call = call.Following() {
			calls = append(calls, call)
		}
		p.groups <- struct{}{}
		took := p.replication
		if handled++; handled%100 == 0 && len(calls) == 1 {
			took = p.quickest
		}
		time.AfterFunc(took, func() {
			for _, each := range calls {
				each.Reply(empty(each))
			}
		})
	})})
	p.server, p.client, p.buffered = server, dial(t, network), p.threads
	go func() {
		for frame, err := p.client.reader.Next(); err == nil; frame, err = p.client.reader.Next() {
			frame.Release()
			p.responses <- struct{}{}
		}
	}()
}

func (p *lingerProducer) run(duration time.Duration) (r lingerResult) {
	for range duration / time.Millisecond {
		for synctest.Wait(); len(p.responses) > 0; p.sent = p.sent[1:] {
			<-p.responses
			r.records, r.latencyMax = r.records+p.sent[0].records, max(r.latencyMax, time.Since(p.sent[0].at))
			if p.threads > 0 {
				p.buffered += p.sent[0].records
			}
		}
		for ; len(p.groups) > 0; r.groups++ {
			<-p.groups
		}
		p.buffered += p.perMs
		if p.buffered > 0 && len(p.sent) < p.inFlight {
			p.send()
		}
		time.Sleep(time.Millisecond)
	}
	return r
}

func (p *lingerProducer) send() {
	records := p.buffered
	if p.threads > 0 { // threads do not all resume at the same moment
		records = min(records, max(p.threads/4, 1))
	}
	topic := kmsg.ProduceRequestTopic{Topic: "t", Partitions: make([]kmsg.ProduceRequestTopicPartition, min(records, p.partitions))}
	for i := range records {
		part := &topic.Partitions[i%len(topic.Partitions)]
		part.Partition, part.Records = int32((p.nextPart+i)%p.partitions), append(part.Records, make([]byte, p.recordBytes)...)
	}
	req := &kmsg.ProduceRequest{Version: 9, Acks: p.acks, Topics: []kmsg.ProduceRequestTopic{topic}}
	if p.transactional {
		req.TransactionID = new("t")
	}
	p.client.send(appendRequest(nil, req, 0))
	p.sent = append(p.sent, sentRequest{time.Now(), records})
	p.buffered, p.nextPart = p.buffered-records, p.nextPart+records
}

func TestBusyProducerLingers(t *testing.T) {
	for replication, interval := range map[time.Duration]time.Duration{3 * time.Millisecond: lingerMin, 5 * time.Millisecond: 2 * lingerMin, 40 * time.Millisecond: lingerMax} {
		synctest.Test(t, func(t *testing.T) {
			p := keyedProducer()
			p.perMs, p.replication = 32, replication
			p.start(t)
			p.run(1500 * time.Millisecond)
			got := p.run(1280 * time.Millisecond)
			want := lingerResult{records: 1280 * p.perMs, groups: int(1280 * time.Millisecond / interval), latencyMax: interval}
			if got != want {
				t.Errorf("replication in %v: got %+v, want %+v", replication, got, want)
			}
		})
	}
}

func TestOtherProducersNeverLinger(t *testing.T) {
	for name, change := range map[string]func(p *lingerProducer){
		"waits for each acknowledgement": func(p *lingerProducer) { p.inFlight = 1 },
		"low rate":                       func(p *lingerProducer) { p.perMs, p.threads = 0, 1 },
		"few partitions":                 func(p *lingerProducer) { p.partitions = lingerPartitionsMin - 1 },
		"full batches":                   func(p *lingerProducer) { p.recordBytes = 16 << 10 },
		"quick cluster":                  func(p *lingerProducer) { p.replication, p.quickest = 2*time.Millisecond, 600*time.Microsecond },
		"distant followers":              func(p *lingerProducer) { p.quickest = replicationTime / 2 },
		"acks=1":                         func(p *lingerProducer) { p.acks = 1 },
		"transactions":                   func(p *lingerProducer) { p.transactional = true },
	} {
		synctest.Test(t, func(t *testing.T) {
			p := keyedProducer()
			change(p)
			p.start(t)
			if got := p.run(1200 * time.Millisecond); got.latencyMax != p.replication {
				t.Errorf("%s: the longest request took %v, want %v", name, got.latencyMax, p.replication)
			}
		})
	}
}

func TestWaitingThreadsOfOneProducerKeepTheirRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := keyedProducer()
		p.perMs, p.threads = 0, 8
		p.start(t)
		before := p.run(900 * time.Millisecond).records
		if got := p.run(7 * time.Second); got.latencyMax == replicationTime {
			t.Fatal("the connection never tried to linger")
		}
		// The next trial follows a measurement of 8 seconds.
		if got := p.run(7200 * time.Millisecond).records; got < 8*before {
			t.Errorf("got %d acknowledgements, want %d as without lingering", got, 8*before)
		}
	})
}

func TestLingeringStopsForANewMeasurement(t *testing.T) {
	for name, cause := range map[string]func(p *lingerProducer){
		"lower rate":  func(p *lingerProducer) { p.perMs = 2 },
		"higher rate": func(p *lingerProducer) { p.perMs = 8 },
		"next period": func(p *lingerProducer) { p.run(untilMultiple(lingerPeriod) - 500*time.Millisecond) },
	} {
		synctest.Test(t, func(t *testing.T) {
			time.Sleep(untilMultiple(lingerPeriod) - 3*time.Second)
			p := keyedProducer()
			p.perMs = 4
			p.start(t)
			if got := p.run(1500 * time.Millisecond); got.latencyMax == replicationTime {
				t.Fatalf("%s: the connection does not linger", name)
			}
			cause(p)
			p.run(700 * time.Millisecond)
			if got := p.run(200 * time.Millisecond); got.latencyMax != replicationTime {
				t.Errorf("%s: the longest request took %v, want %v", name, got.latencyMax, replicationTime)
			}
		})
	}
}

func TestCloseCompletesLingeringRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := keyedProducer()
		p.start(t)
		p.run(1515 * time.Millisecond)
		start := time.Now()
		p.server.Close()
		synctest.Wait()
		if took := time.Since(start); took != replicationTime || len(p.responses) != p.inFlight {
			t.Errorf("got %d responses after %v, want %d after %v", len(p.responses), took, p.inFlight, replicationTime)
		}
	})
}
