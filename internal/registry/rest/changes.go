package rest

import (
	"net/http"

	"odradek/broker/protocol/changes"
)

// record adds what the request has changed to the cluster's history.
func (c *call) record(described []changes.Change) {
	actor := changes.Actor{Principal: c.visitor.Principal.Type + ":" + c.visitor.Principal.Name, ClientID: c.UserAgent()}
	if c.visitor.Host.IsValid() {
		actor.Address = c.visitor.Host.String()
	}
	action := map[string]changes.Action{http.MethodPost: changes.Create, http.MethodPut: changes.Alter, http.MethodDelete: changes.Delete}[c.Method]
	for _, change := range described {
		change.Actor, change.Action = actor, action
		c.api.Record(change)
	}
}
