package acl

// Earlier releases formatted the subjects of some certificates differently than Java does, and ACLs
// may still use that legacy name. A client with such a certificate therefore has two names (see
// Action.LegacyName), which are treated as one principal. A deny rule for either name denies, an
// allow rule for either name allows, and either name can be a super user.
//
// The stored ACLs can't be rewritten to the new names instead. The legacy name lacks the ASN.1
// string type, which Java's name contains. Also, nodes of both releases read the same ACLs during
// an upgrade.

// legacyWarningsMax limits how many legacy certificate names get a warning in the log. It also
// bounds the memory for remembering which names have been logged.
const legacyWarningsMax = 1000

// legacySubject returns the rules for an action's legacy name, or nil if there are none.
func (t *Table) legacySubject(a *Action) *subject {
	if a.LegacyName == "" {
		return nil
	}
	return t.subjects.Get(Principal{Type: a.Principal.Type, Name: a.LegacyName})
}

// Mentions reports whether an ACL or super.users names a principal.
func (a *Authorizer) Mentions(who Principal) bool { return a.table.Load().subjects.Get(who) != nil }

// warnLegacyName logs a warning if ACLs or super.users refer to the action's principal by its
// legacy name (see Action.LegacyName). It warns once per name.
func (a *Authorizer) warnLegacyName(action *Action) {
	if a.table.Load().legacySubject(action) == nil || a.legacyWarnings.Load() >= legacyWarningsMax {
		return
	}
	if _, warned := a.legacyNames.LoadOrStore(action.LegacyName, struct{}{}); warned {
		return
	}
	a.legacyWarnings.Add(1)
	a.log.Warn("ACLs or super.users name a certificate by its legacy spelling; they still apply, but "+
		"replace the name once all nodes are upgraded",
		"legacy", action.Principal.Type+":"+action.LegacyName, "principal", action.Principal.String())
}
