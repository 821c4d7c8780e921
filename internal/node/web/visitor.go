package web

import (
	"context"
	"net/http"
	"net/netip"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker"
	"odradek/broker/acl"
)

// Visitor is the authenticated sender of a request. Only a [Gate] creates a usable one.
type Visitor struct {
	broker.Identity
	Host    netip.Addr // the zero Addr if it is unknown
	cluster Cluster
	request string // for the audit log
}

type visitorKey struct{}

// VisitorOf returns the sender of a request that has passed a [Gate]. It must not be called on a
// [Login] route.
func VisitorOf(ctx context.Context) *Visitor { return ctx.Value(visitorKey{}).(*Visitor) }

// WithVisitor returns a copy of r that is authenticated as v, to be passed to a handler in the same
// process.
func WithVisitor(r *http.Request, v *Visitor) *http.Request {
	own := *v
	own.request = r.Method + " " + r.URL.Path
	return r.WithContext(context.WithValue(r.Context(), visitorKey{}, &own))
}

// May reports whether the ACLs allow the visitor to perform an operation on a resource. purpose
// determines the log level at which the decision is written to the audit log.
func (v *Visitor) May(operation kmsg.ACLOperation, resource kmsg.ACLResourceType, name string, purpose acl.Purpose) bool {
	action := v.Action(v.Host)
	action.Operation, action.Resource, action.Name = operation, resource, name
	return v.cluster.Authorize(action, acl.Request{Name: v.request, Purpose: purpose})
}
