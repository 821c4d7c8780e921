package vectors

import (
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// List requests cover the whole cluster, including what other sequences left behind. So only the
// part of a response that belongs to this sequence is recorded.
var adminMoves = []Kind{
	{"list groups", kmsg.ListGroups, dims("states", []string{"any", "Empty", "stable", "Dead", "none such", "Empty and Stable"}, "types", []string{"any", "classic", "Consumer", "share", "none such"}), (*sequencer).listGroups},
	{"list transactions", kmsg.ListTransactions, dims("states", []string{"any", "Ongoing", "Empty", "CompleteCommit", "none such"}, "age", []string{"-1", "1000000"}, "producer", []string{"any", "x0", "another"}, "pattern", []string{"none", "", ".*x0", "x0", "["}), (*sequencer).listTransactions},
	{"set a password", kmsg.AlterUserSCRAMCredentials, dims("user", []string{"u0", "u1", ""}, "mechanism", []string{"1", "2", "0", "9"}, "iterations", []string{"4096", "4095", "16384", "16385", "0"}, "salt", []string{"10", "0"}, "password", []string{"32", "64", "0"}), (*sequencer).setPassword},
	{"forget a password", kmsg.AlterUserSCRAMCredentials, dims("user", []string{"u0", "u1", ""}, "mechanism", []string{"1", "2", "0", "9"}, "times", []string{"1", "2"}), (*sequencer).deletePassword},
	{"describe passwords", kmsg.DescribeUserSCRAMCredentials, dims("user", []string{"u0", "u1", "", "all", "u0 twice"}), (*sequencer).describePasswords},
}

// sendFiltered sends req, and records the response after keep has filtered it in place.
func (s *sequencer) sendFiltered(version int16, req kmsg.Request, keep func(kmsg.Response)) {
	if resp := s.sendMove(version, req); resp != nil {
		keep(resp)
		s.steps[len(s.steps)-1].Response = s.symbols.tree(resp)
	}
}

// isForeign reports whether a name belongs to another sequence.
func (s *sequencer) isForeign(name string) bool { return !strings.HasPrefix(name, s.name+"-") }

// filter returns an option as a list filter, or nil for "any".
func (o options) filter(name string) []string {
	if o[name] == "any" {
		return nil
	}
	return strings.Split(o[name], " and ")
}

func (s *sequencer) listGroups(version int16, with options) {
	req := kmsg.NewPtrListGroupsRequest()
	req.StatesFilter, req.TypesFilter = with.filter("states"), with.filter("types")
	s.sendFiltered(version, req, func(resp kmsg.Response) {
		r := resp.(*kmsg.ListGroupsResponse)
		r.Groups = slices.DeleteFunc(r.Groups, func(g kmsg.ListGroupsResponseGroup) bool { return s.isForeign(g.Group) })
	})
}

func (s *sequencer) listTransactions(version int16, with options) {
	req := kmsg.NewPtrListTransactionsRequest()
	req.StateFilters, req.DurationFilterMillis = with.filter("states"), with.number("age")
	switch with["producer"] {
	case "x0":
		req.ProducerIDFilters = []int64{s.transaction("x0").producer}
	case "another":
		req.ProducerIDFilters = []int64{1 << 40}
	}
	if pattern := with["pattern"]; pattern != "none" {
		req.TransactionalIDPattern = &pattern
	}
	s.sendFiltered(version, req, func(resp kmsg.Response) {
		r := resp.(*kmsg.ListTransactionsResponse)
		r.TransactionStates = slices.DeleteFunc(r.TransactionStates, func(t kmsg.ListTransactionsResponseTransactionState) bool { return s.isForeign(t.TransactionalID) })
	})
}

// user returns the name of one of this sequence's users. The empty name stays empty.
func (s *sequencer) user(name string) string { return s.topic(name) }

func (s *sequencer) setPassword(version int16, with options) {
	req := kmsg.NewPtrAlterUserSCRAMCredentialsRequest()
	u := kmsg.NewAlterUserSCRAMCredentialsRequestUpsertion()
	u.Name, u.Mechanism, u.Iterations = s.user(with["user"]), int8(with.number("mechanism")), int32(with.number("iterations"))
	u.Salt, u.SaltedPassword = make([]byte, with.number("salt")), make([]byte, with.number("password"))
	req.Upsertions = append(req.Upsertions, u)
	s.sendMove(version, req)
	s.barrier()
}

func (s *sequencer) deletePassword(version int16, with options) {
	req := kmsg.NewPtrAlterUserSCRAMCredentialsRequest()
	for range with.number("times") {
		d := kmsg.NewAlterUserSCRAMCredentialsRequestDeletion()
		d.Name, d.Mechanism = s.user(with["user"]), int8(with.number("mechanism"))
		req.Deletions = append(req.Deletions, d)
	}
	s.sendMove(version, req)
	s.barrier()
}

func (s *sequencer) describePasswords(version int16, with options) {
	req := kmsg.NewPtrDescribeUserSCRAMCredentialsRequest()
	names := []string{with["user"]}
	switch names[0] {
	case "all":
		names = nil
	case "u0 twice":
		names = []string{"u0", "u0"}
	}
	for _, name := range names {
		u := kmsg.NewDescribeUserSCRAMCredentialsRequestUser()
		u.Name = s.user(name)
		req.Users = append(req.Users, u)
	}
	s.sendFiltered(version, req, func(resp kmsg.Response) {
		r := resp.(*kmsg.DescribeUserSCRAMCredentialsResponse)
		if with["user"] == "all" {
			r.Results = slices.DeleteFunc(r.Results, func(u kmsg.DescribeUserSCRAMCredentialsResponseResult) bool { return s.isForeign(u.User) })
		}
	})
}
