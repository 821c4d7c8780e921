package txn

import "odradek/broker/internal/budget"

// AddUsage adds the machine's transactional IDs to u.
func (m *Machine) AddUsage(u *budget.Usage) {
	for id := range m.transactions {
		u[budget.TransactionalIDs].Add(1, len(id))
	}
}

// Has reports whether a transactional ID exists.
func (m *Machine) Has(id string) bool { return m.transactions[id] != nil }
