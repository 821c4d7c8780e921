// Package budget limits the state that clients accumulate on a node, and attributes it to them. It
// does no I/O and reads no clock.
//
// Each [Kind] of state counts toward the memory budget. Partitions and connections also have their own
// budgets, because they take file descriptors. The node measures its state ([Table.Update]), and the
// table adds what it has admitted since. Nothing is ever discarded: only a client's request for new
// state requests admission, and neither replication nor recovery does.
//
// # Beyond a budget
//
// Rejecting everyone at the limit would let one application stop all others from starting. Rejecting
// the largest owner would require storing owners, and could hit a large application that has stopped
// growing. Instead, each budget has a reserve beyond its limit, and each client may take a share of
// it. A leak uses up its share, and then proceeds only at the rate at which the share refills. An
// application that has been fixed needs little, so it soon works again.
//
// Leaking applications often number their client IDs, or run on many hosts. A request is therefore
// charged to several scopes, of which the wider ones have larger shares; see scopes.
//
// Shares refer to what is left of the reserve. A restart, which forgets the charges, thus grants less
// each time.
package budget
