package clientload

import (
	"encoding/json"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Report describes the state that clients have accumulated on a broker.
type Report struct {
	States  []State
	Budgets []Budget
}

// State is the amount of one kind of state. Readers must expect kinds that they don't know.
type State struct {
	Kind         string
	Items, Bytes int64
	Rejections   int64 // since the broker started
}

// Budget is a limit on state: in bytes for MemoryBudget, and otherwise in items.
type Budget struct {
	Name        string
	Setting     string // what raises the limit
	Used, Limit int64
	Causes      []Cause // only if the budget is scarce
}

// MemoryBudget is the name of the budget that all kinds of state share.
const MemoryBudget = "memory"

// IsScarce reports whether at least 80% of the budget is used.
func (b Budget) IsScarce() bool { return b.Limit > 0 && b.Used >= b.Limit-b.Limit/5 }

// Cause is a kind of state that takes a significant part of a budget.
type Cause struct {
	State
	// Consumers have created the state on this broker since it started. It is empty if all of the
	// state was replicated or recovered.
	Consumers []Consumer
}

// Consumer is a set of clients that has created much of a kind of state.
type Consumer struct {
	// Clients describes the set, with * as a wildcard. Latest is its most recently active client.
	Clients, Latest Names
	Items           int64 // an estimate
	Throttled       bool
}

// Names identify clients.
type Names struct{ User, ClientID, Host string }

// String returns the names as a phrase.
func (n Names) String() string {
	return fmt.Sprintf("user %q, client ID %q, host %s", n.User, n.ClientID, n.Host)
}

// Remedy returns how an operator frees this kind of state.
func (s State) Remedy() string {
	switch s.Kind {
	case "producers":
		return "reuse producers, and lower producer.id.expiration.ms, but not below their delivery.timeout.ms"
	case "transactional_ids":
		return "reuse transactional IDs, and lower transactional.id.expiration.ms"
	case "groups", "offsets", "share_partitions":
		return "delete unused groups (odradek group --delete), or lower offsets.retention.minutes"
	case "partitions":
		return "delete unused topics (odradek topic --delete)"
	}
	return "close unused clients"
}

// budgetsTag identifies the tagged field that is empty in a request, and holds the budgets as JSON in
// the response.
const budgetsTag = 0x626467

// BudgetsRequest returns the query for a broker's budgets.
func BudgetsRequest() *kmsg.DescribeClientQuotasRequest { return requestWith(budgetsTag) }

// AreBudgetsRequested reports whether a request has that query.
func AreBudgetsRequested(req *kmsg.DescribeClientQuotasRequest) bool {
	_, found := field(&req.UnknownTags, budgetsTag)
	return found
}

// AttachBudgets adds budgets to a response.
func AttachBudgets(resp *kmsg.DescribeClientQuotasResponse, budgets []Budget) {
	content, _ := json.Marshal(budgets) // Strings and integers can always be encoded.
	resp.UnknownTags.Set(budgetsTag, content)
}

// Budgets returns the budgets in a response. Kafka and older releases report none.
func Budgets(resp *kmsg.DescribeClientQuotasResponse) (budgets []Budget, err error) {
	content, found := field(&resp.UnknownTags, budgetsTag)
	if !found {
		return nil, kerr.ErrorForCode(resp.ErrorCode)
	}
	err = json.Unmarshal(content, &budgets)
	return budgets, err
}
