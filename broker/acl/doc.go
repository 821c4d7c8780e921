// Package acl authorizes principals according to the rules of Kafka's StandardAuthorizer:
//
//  1. A super user may do everything.
//  2. A matching deny ACL overrides all allow ACLs.
//  3. A matching allow ACL grants the operation. READ, WRITE, DELETE and ALTER imply DESCRIBE, and
//     ALTER_CONFIGS implies DESCRIBE_CONFIGS.
//  4. If the resource has no ACL for any principal, allow.everyone.if.no.acl.found decides.
//  5. Everything else is denied.
//
// The ACLs of a resource are those for its name, for the name "*", and for prefixes of its name. An
// ACL applies to a client if it names the client's principal, one of its groups or User:*, and
// matches its address. A client is a super user if super.users names it or one of its groups.
//
// A [Table] is an immutable index of the ACLs in the metadata. A decision takes no lock and
// allocates nothing. Both making a decision and adding an ACL take time logarithmic in the number
// of ACLs. An [Authorizer] holds the current table and writes the audit log.
//
// # Legacy principals
//
// Releases up to 0.2.0 did not escape = and # in a certificate's subject, encoded attributes such
// as the email address differently, and differed in details of mapping rules. While
// ssl.principal.legacy.names.enable is set, a certificate for which this matters has both names.
// ACLs and super.users for either apply, and a deny rule for either wins. The legacy name's quota
// applies until the current name has one. The legacy name is the only one if no mapping rule
// matches the current spelling. Delegation tokens stay valid; new ones belong to the name that the
// ACLs use, and are denied while the ACLs use both.
package acl
