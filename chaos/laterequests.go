package chaos

import "time"

// LateRequests is the fault that makes requests arrive after their own retries, as they can behind a
// proxy. Only real processes support it.
const LateRequests Kind = "late-requests"

// Proxies is implemented by targets whose connections pass through proxies that recognize requests.
type Proxies interface{ SetLateRequests(Act) error }

func lateRequestsKind() kindSpec {
	return kindSpec{
		kind: LateRequests, on: onLinks, links: touching,
		doc: "deliver a fraction (share) of the requests of type op on the targets' links after a delay, but reset the sender's connection " +
			"immediately; only for real processes",
		params: []param{
			{name: "clients"}, {name: "op", need: required, validate: oneOf("Produce", "Fetch", "AddPartitionsToTxn", "EndTxn", "WriteTxnMarkers")},
			{name: "share", need: required, validate: above(0.0, 1)}, {name: "delay", need: required, validate: delays(time.Minute)},
		},
		apply: actionOf(Proxies.SetLateRequests), undo: actionOf(Proxies.SetLateRequests),
	}
}

// generateLateRequests delays one type of request in half of the plans.
func generateLateRequests(p *Plan) {
	r := Stream(p.Seed, "late-requests")
	if r.IntN(2) == 0 {
		return
	}
	ops := []string{"Produce", "Fetch"}
	if p.Transacts() {
		ops = []string{"Produce", "AddPartitionsToTxn", "EndTxn", "WriteTxnMarkers"}
	}
	p.adoptFaults([]Fault{{At: p.Phases.Calm, For: p.Phases.Faults, Kind: LateRequests, Target: Everyone, Params: Params{
		Clients: true, Op: ops[r.IntN(len(ops))], Share: 0.1, Delay: &Delay{Distribution: "exponential", Mean: millis(300)},
	}}})
}
