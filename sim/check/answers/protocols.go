package answers

import (
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/sim/requests"
)

// storedProtocols tracks the protocols that the record of a classic group may have. The record has
// only the selected protocol, so a coordinator that loads it knows of no other that the members
// support. Like Kafka's, it then rejects a member without that protocol until the others rejoin.
type storedProtocols map[string]map[string]selection // by group and protocol

// A selection is a coordinator's latest response with a protocol.
type selection struct {
	by coordinatorProcess
	at int64
}

// coordinatorProcess is a machine, and how often it had been started.
type coordinatorProcess struct {
	host   string
	starts int
}

func (a *Answers) coordinatorOf(e *requests.Exchange) coordinatorProcess {
	return coordinatorProcess{e.Server.Host, a.processes[e.Server.Host]}
}

func (s storedProtocols) onResponse(by coordinatorProcess, e *requests.Exchange, req kmsg.Request, resp kmsg.Response) {
	switch resp := resp.(type) {
	case *kmsg.JoinGroupResponse:
		if group := req.(*kmsg.JoinGroupRequest).Group; resp.ErrorCode == 0 && resp.Protocol != nil {
			if s[group] == nil {
				s[group] = map[string]selection{}
			}
			s[group][*resp.Protocol] = selection{by, e.Answered}
		}
	case *kmsg.SyncGroupResponse:
		if resp.ErrorCode == 0 && resp.Protocol != nil {
			// The record has replaced the earlier ones, but not those that followed while it awaited its commit.
			maps.DeleteFunc(s[req.(*kmsg.SyncGroupRequest).Group], func(name string, selected selection) bool {
				return name != *resp.Protocol && selected.at <= e.Sent
			})
		}
	}
}

// mayExclude reports whether a coordinator may have loaded a protocol that a request does not offer.
// If reloads is set, that includes the process that selected the protocol.
func (s storedProtocols) mayExclude(by coordinatorProcess, reloads bool, req *kmsg.JoinGroupRequest) bool {
	return slices.ContainsFunc(slices.Sorted(maps.Keys(s[req.Group])), func(name string) bool {
		offered := slices.ContainsFunc(req.Protocols, func(p kmsg.JoinGroupRequestProtocol) bool { return p.Name == name })
		return !offered && (reloads || s[req.Group][name].by != by)
	})
}
