package check

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/chaos/result"
	"odradek/sim/clock"
	"odradek/sim/netsim"
	"odradek/sim/requests"
)

// Versions checks clusters whose brokers run different builds: no broker may be sent a request that
// its build does not support. The supported versions are taken from the ApiVersions responses that
// clients request first.
//
// The controllers' internal protocol is not checked. There, nodes may send requests that an older
// node does not know, and it responds with an error.
type Versions struct {
	exchanges requests.Exchanges
	report    Reporter
	supported map[string]map[int16]kmsg.ApiVersionsResponseApiKey // by machine, for its current process
	reported  map[string]bool
}

// NewVersions returns the check. port is the brokers' port.
func NewVersions(port uint16, report Reporter) *Versions {
	v := &Versions{report: report, supported: map[string]map[int16]kmsg.ApiVersionsResponseApiKey{}, reported: map[string]bool{}}
	v.exchanges = requests.Exchanges{Ports: []uint16{port}, Asked: v.onRequest, Answered: v.onResponse}
	return v
}

// Started is called when a process starts on a machine. It may run a different build.
func (v *Versions) Started(machine string) { delete(v.supported, machine) }

// Sent observes data that one end of a connection sends to the other.
func (v *Versions) Sent(at clock.Time, from, to netsim.End, data []byte) {
	v.exchanges.Send(int64(at), from, to, data)
}

func (v *Versions) onRequest(e *requests.Exchange, _ []byte) {
	from, to, name := e.Client.Host, e.Server.Host, kmsg.NameForKey(e.Key)
	supported := v.supported[to]
	if e.Key == int16(kmsg.ApiVersions) || supported == nil || v.reported[from+to+name] {
		return
	}
	known, ok := supported[e.Key]
	if ok && known.MinVersion <= e.Version && e.Version <= known.MaxVersion {
		return
	}
	v.reported[from+to+name] = true
	detail := fmt.Sprintf("%s sent %s version %d to %s, whose build ", from, name, e.Version, to)
	if ok {
		detail += fmt.Sprintf("supports versions %d to %d", known.MinVersion, known.MaxVersion)
	} else {
		detail += "does not support it"
	}
	v.report.Violate(result.Violation{Kind: "unknown-request", At: clock.Time(e.Sent).Sub(0), Words: detail})
}

func (v *Versions) onResponse(e *requests.Exchange, rest []byte) {
	if e.Key != int16(kmsg.ApiVersions) {
		return
	}
	message, err := e.Response(rest)
	resp, ok := message.(*kmsg.ApiVersionsResponse)
	if err != nil || !ok || resp.ErrorCode != 0 {
		return // the version was too new, and the client retries
	}
	supported := map[int16]kmsg.ApiVersionsResponseApiKey{}
	for _, key := range resp.ApiKeys {
		supported[key.ApiKey] = key
	}
	v.supported[e.Server.Host] = supported
}
