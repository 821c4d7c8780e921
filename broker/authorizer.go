package broker

import (
	"odradek/broker/acl"
	"odradek/broker/base/clamp"
	"odradek/broker/config"
)

// authorizer returns an authorizer that follows the ACLs in the metadata, or nil if the
// configuration disables authorization.
func (b *Broker) authorizer() *acl.Authorizer {
	access := b.node.Access
	if access.Authorizer == "" {
		return nil
	}
	options := acl.Options{AllowUnlisted: access.AllowUnlisted}
	if access.StaleMax < clamp.Forever {
		options.UpToDate, options.StaleMax = b.controller.UpToDate, access.StaleMax
	}
	for _, text := range config.SplitPrincipals(access.SuperUsers) {
		user, _ := acl.ParsePrincipal(text)
		options.SuperUsers = append(options.SuperUsers, user)
	}
	a := acl.NewAuthorizer(options, b.loggers.Logger("authorizer"))
	b.controller.Subscribe(a.Apply)
	return a
}
