package vectors

import (
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// boundaryScripts reach each limit exactly and exceed it by one, and check that each timeout expires
// neither early nor late. Their expected results follow from the settings, so they have no
// recordings. Related settings have different values, which reveals the use of the wrong one.
var boundaryScripts = []struct {
	run      func(*player)
	settings map[string]string
}{
	{classicBoundaries, groupSettings},
	{consumerBoundaries, groupSettings},
	{shareBoundaries, groupSettings},
	{streamsBoundaries, groupSettings},
	{transactionBoundaries, transactionSettings},
	{logBoundaries, logSettings},
}

// call sends a request without recording it. After the script has failed, it returns an empty
// response, so that scripts need not check for errors.
func call[R kmsg.Response](p *player, version int16, req kmsg.Request) R {
	req.SetVersion(version)
	if p.connected() {
		resp, err := p.client.roundTrip(req, version)
		if err == nil {
			return resp.(R)
		}
		p.err = fmt.Errorf("%s v%d: %w", kmsg.NameForKey(req.Key()), version, err)
	}
	return req.ResponseKind().(R)
}

// begin sends a request on a connection of its own. The returned function waits for the response.
func begin[R kmsg.Response](p *player, version int16, req kmsg.Request) func() R {
	other := &player{ctx: p.ctx, dial: p.dial, err: p.err}
	other.send(version, req)
	time.Sleep(pollInterval) // lets it arrive before the next request
	return func() R {
		if other.err == nil {
			defer other.client.conn.Close()
			resp, err := other.client.receive(req, version)
			if err == nil {
				return resp.(R)
			}
			other.err = err
		}
		p.fail("%s v%d: %w", kmsg.NameForKey(req.Key()), version, other.err)
		return req.ResponseKind().(R)
	}
}

// first returns the first element of a list, or the zero value.
func first[T any](list []T) (element T) {
	if len(list) > 0 {
		element = list[0]
	}
	return element
}

// fail stops the script, unless it has already failed.
func (p *player) fail(format string, args ...any) {
	if p.err == nil {
		p.err = fmt.Errorf(format, args...)
	}
}

// expect stops the script if got and want are printed differently.
func (p *player) expect(what string, got, want any) {
	if fmt.Sprint(got) != fmt.Sprint(want) {
		p.fail("%s: got %v, want %v", what, got, want)
	}
}

// expectCode is like expect, for an error code. want is nil for success.
func (p *player) expectCode(what string, code int16, want error) {
	p.expect(what, kerr.ErrorForCode(code), want)
}

// timingMargin is how far an event may be from its due time. It covers the scripts' own requests,
// and periodic work that runs every checkInterval.
const (
	timingMargin  = 120 * time.Millisecond
	checkInterval = 100 * time.Millisecond
)

// expectChange checks that observe returns before shortly before a time, and after shortly after it.
func (p *player) expectChange(what string, at time.Time, observe func() any, before, after any) {
	p.sleepUntil(at.Add(-timingMargin))
	p.expect("just before "+what, observe(), before)
	p.sleepUntil(at.Add(timingMargin))
	p.expect("just after "+what, observe(), after)
}

// expectSoon checks that observe returns want within awaitTimeout.
func (p *player) expectSoon(what string, observe func() any, want any) {
	deadline, got := time.Now().Add(awaitTimeout), observe()
	for p.err == nil && fmt.Sprint(got) != fmt.Sprint(want) && time.Now().Before(deadline) {
		time.Sleep(checkInterval)
		got = observe()
	}
	p.expect(what, got, want)
}

func (p *player) sleepUntil(t time.Time) {
	if p.err == nil {
		time.Sleep(time.Until(t))
	}
}

func millis(d time.Duration) int32 { return int32(d.Milliseconds()) }

func millisText(d time.Duration) string { return fmt.Sprint(d.Milliseconds()) }

// createTopic creates a topic with the given settings, and waits until it has leaders.
func (p *player) createTopic(name string, partitions int32, configs ...string) {
	resp := call[*kmsg.CreateTopicsResponse](p, 7, createTopicsRequest(topic(name, partitions, 1, configs...)))
	p.expectCode("create "+name, first(resp.Topics).ErrorCode, nil)
	p.symbols.learnFrom(resp)
	p.awaitLeaders(name, partitions)
}

// deleteTopic deletes a topic with a request version that identifies it only by name.
func (p *player) deleteTopic(name string) {
	req := kmsg.NewPtrDeleteTopicsRequest()
	req.TimeoutMillis, req.TopicNames = requestTimeoutMs, []string{name}
	p.expectCode("delete "+name, first(call[*kmsg.DeleteTopicsResponse](p, 5, req).Topics).ErrorCode, nil)
}

// write produces a batch to partition 0. Like a producer, it retries after LEADER_NOT_AVAILABLE,
// which a restarted broker returns for a wrong sequence number until the controller has responded
// to its first heartbeat.
func (p *player) write(topic string, b batch) (resp kmsg.ProduceResponseTopicPartition) {
	p.await("the leader of "+topic, func() (bool, error) {
		resp = first(first(call[*kmsg.ProduceResponse](p, 9, p.produceRequest(-1, part{topic, 0, b.bytes()})).Topics).Partitions)
		return resp.ErrorCode != kerr.LeaderNotAvailable.Code, nil
	})
	return resp
}

// expectWrite produces a batch to partition 0, and checks its base offset.
func (p *player) expectWrite(what, topic string, b batch, offset int64) {
	resp := p.write(topic, b)
	p.expectCode(what, resp.ErrorCode, nil)
	p.expect("the offset of "+what, resp.BaseOffset, offset)
}

// The special timestamps of ListOffsets.
const (
	latestOffset   = -1
	earliestOffset = -2
	maxTimestamp   = -3
)

// offset returns an offset of partition 0, as a consumer with read_committed isolation sees it.
func (p *player) offset(topic string, timestamp int64) int64 {
	req := listOffsetsRequest(topic, 0, timestamp)
	req.IsolationLevel = 1
	listed := first(first(call[*kmsg.ListOffsetsResponse](p, 8, req).Topics).Partitions)
	p.expectCode("list an offset of "+topic, listed.ErrorCode, nil)
	return listed.Offset
}

// deleteRecordsBefore advances the log start offset of partition 0.
func (p *player) deleteRecordsBefore(topic string, offset int64) {
	resp := call[*kmsg.DeleteRecordsResponse](p, 2, deleteRecordsRequest(deletion{topic, 0, offset}))
	p.expect("the start of "+topic+" after DeleteRecords", first(first(resp.Topics).Partitions).LowWatermark, offset)
}
