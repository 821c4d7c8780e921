package budget

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"
	"unicode"

	"odradek/broker/base/aging"
	"odradek/broker/protocol/clientload"
)

// Client identifies the sender of a request.
type Client = clientload.Client

const (
	// accountsMax limits the accounts of one kind and scope.
	accountsMax = 256
	// nameBytesMax is the length at which a client ID or a user name is truncated.
	nameBytesMax = 128
	wildcard     = "*"
)

// scopes lists the sets of clients that share an account, from the narrowest to the widest, with
// their shares of a reserve. key gets the client and the pattern of its ID.
var scopes = [...]struct {
	share float64
	key   func(c Client, pattern string) Client
}{
	{1. / 8, func(c Client, _ string) Client { return c }},
	{2. / 8, func(c Client, pattern string) Client { return Client{User: c.User, ID: pattern, Host: c.Host} }},
	{3. / 8, func(c Client, pattern string) Client { return Client{User: c.User, ID: pattern} }},
	{4. / 8, func(c Client, _ string) Client { return Client{User: c.User, ID: wildcard, Host: c.Host} }},
	{6. / 8, func(c Client, _ string) Client { return Client{User: c.User, ID: wildcard} }},
	{1, func(Client, string) Client { return everyone }},
}

// similarOnHost is the index of the scope of a host's clients with similar IDs.
const similarOnHost = 1

var everyone = Client{User: wildcard, ID: wildcard}

// patternOf replaces the generated part of a client ID with a wildcard. That part starts with the
// first word that has a digit or is a long hexadecimal number, as in "producer-17" or a UUID.
func patternOf(id string) string {
	const hexDigitsMin = 8
	for word := range strings.FieldsFuncSeq(id, func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) }) {
		if strings.ContainsFunc(word, unicode.IsDigit) || len(word) >= hexDigitsMin && strings.Trim(word, "abcdef") == "" {
			return id[:strings.Index(id, word)] + wildcard
		}
	}
	return id
}

// printable returns a name that is short, and valid as the label of a metric.
func printable(name string) string {
	if len(name) > nameBytesMax {
		name = name[:nameBytesMax] + "…"
	}
	return strings.ToValidUTF8(name, "?")
}

// account tracks one kind of state for the clients of one scope.
type account struct {
	key    Client
	latest Client // the last one that requested state
	// items estimates how many of the items that these clients have created still exist.
	items float64
	// largest is the account of scope similarOnHost with the most of these items.
	largest *account
	// refilledAt is when their full share is available again.
	refilledAt time.Time
	rejectedAt time.Time
}

// ledger holds the accounts of one kind, by scope.
type ledger [len(scopes)]map[Client]*account

// accountsOf returns a client's account in each scope.
func (l *ledger) accountsOf(c Client, now time.Time) (found [len(scopes)]*account) {
	c.User, c.ID = printable(c.User), printable(c.ID)
	pattern := patternOf(c.ID)
	for i, scope := range scopes {
		key := scope.key(c, pattern)
		if found[i] = l[i][key]; found[i] == nil {
			l.makeRoom(i, now)
			found[i] = &account{key: key}
			l[i][key] = found[i]
		}
		found[i].latest = c
	}
	return found
}

// makeRoom drops the lighter half of a full scope. The wider scopes still cover those clients.
func (l *ledger) makeRoom(scope int, now time.Time) {
	if l[scope] == nil {
		l[scope] = map[Client]*account{}
	}
	if len(l[scope]) < accountsMax {
		return
	}
	byWeight := func(a, b *account) int {
		return cmp.Or(cmp.Compare(a.debt(now), b.debt(now)), cmp.Compare(a.items, b.items))
	}
	for _, a := range slices.SortedFunc(maps.Values(l[scope]), byWeight)[:accountsMax/2] {
		delete(l[scope], a.key)
	}
}

// debt returns the used part of the account's share, as the time that it takes to refill.
func (a *account) debt(now time.Time) time.Duration { return max(a.refilledAt.Sub(now), 0) }

func (l *ledger) items() float64 {
	if all := l[len(scopes)-1][everyone]; all != nil {
		return all.items
	}
	return 0
}

// shrinkTo accounts for items that have expired or were deleted. Their owners are unknown, so all
// accounts shrink in proportion.
func (l *ledger) shrinkTo(count int) {
	total := l.items()
	if total <= float64(count) {
		return
	}
	for _, accounts := range l {
		for _, a := range accounts {
			a.items *= float64(count) / total
		}
	}
}

const (
	// consumerShare is the fraction of a kind's items from which an account is reported.
	consumerShare = 0.1
	// consumersMax limits the reported accounts of one kind.
	consumersMax = 5
)

// consumers returns the accounts that are throttled or have many of the items, the largest first. A
// wide scope does not count the items that narrower ones already explain.
func (l *ledger) consumers(items int, now time.Time) (found []clientload.Consumer) {
	var listed []account
	seen := map[Client]bool{}
	for i, scope := range scopes {
		explained := map[Client]float64{}
		for _, a := range listed {
			explained[scope.key(a.latest, patternOf(a.latest.ID))] += a.items
		}
		for key, a := range l[i] {
			if seen[key] { // an ID can be its own pattern
				continue
			}
			rest, throttled := *a, !a.rejectedAt.IsZero() && !aging.ThrottleReported.ReachedBy(now.Sub(a.rejectedAt))
			if rest.items -= explained[key]; throttled || rest.items >= max(consumerShare*float64(items), 1) && key != everyone {
				listed, seen[key] = append(listed, rest), true
				found = append(found, clientload.Consumer{Clients: namesOf(key), Latest: namesOf(a.latest), Items: int64(a.items), Throttled: throttled})
			}
		}
	}
	slices.SortStableFunc(found, func(a, b clientload.Consumer) int { return cmp.Compare(b.Items, a.Items) })
	return found[:min(len(found), consumersMax)]
}

func namesOf(c Client) clientload.Names {
	names := clientload.Names{User: c.User, ClientID: c.ID, Host: wildcard}
	if c.Host != (netip.Addr{}) {
		names.Host = c.Host.String()
	}
	return names
}
