package console

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker"
	"odradek/broker/base/passing"
	"odradek/broker/protocol/permission"
	"odradek/internal/node/web"
)

// problem is an error response of the API.
type problem struct {
	status int
	Text   string `json:"error"`
	Field  string `json:"field,omitempty"` // the input whose value is wrong
}

func (p *problem) Error() string { return p.Text }

func httpError(status int, text string) error { return &problem{status: status, Text: text} }

const (
	notAllowed  = "You are not allowed to do this"
	seeOverview = " The overview shows the state of the nodes."
)

// explanations holds the status and message for errors of the cluster. The first match applies.
var explanations = []struct {
	errs   []error
	status int
	text   string
}{
	{
		[]error{broker.ErrUnauthenticated, kerr.SaslAuthenticationFailed, kerr.IllegalSaslState, kerr.UnsupportedSaslMechanism},
		http.StatusUnauthorized, "The cluster does not know this user, or the password is wrong.",
	},
	{[]error{kerr.TopicAuthorizationFailed}, http.StatusForbidden, notAllowed + " with one of the topics. You may lack the permission Read on it."},
	{[]error{kerr.GroupAuthorizationFailed}, http.StatusForbidden, notAllowed + " with one of the groups. You may lack the permission Describe on it."},
	{
		[]error{kerr.ClusterAuthorizationFailed, kerr.TransactionalIDAuthorizationFailed, kerr.DelegationTokenAuthorizationFailed},
		http.StatusForbidden, notAllowed + " with the cluster.",
	},
	{[]error{kerr.UnknownTopicOrPartition, kerr.UnknownTopicID}, http.StatusNotFound, "The topic does not exist, or was deleted."},
	{[]error{kerr.GroupIDNotFound}, http.StatusNotFound, "The group does not exist, or was deleted."},
	{
		[]error{kerr.UnknownMemberID, kerr.RebalanceInProgress, kerr.NonEmptyGroup},
		http.StatusConflict, "The group has members. Stop them all, and try again.",
	},
	{[]error{kerr.NoReassignmentInProgress}, http.StatusConflict, "The partition is no longer being moved."},
	{[]error{kerr.NotController}, http.StatusServiceUnavailable, "The cluster has no active controller." + seeOverview},
	{[]error{kerr.NotEnoughReplicas}, http.StatusServiceUnavailable, "Fewer replicas are in sync than min.insync.replicas requires." + seeOverview},
	{[]error{context.DeadlineExceeded, kerr.RequestTimedOut}, http.StatusGatewayTimeout, "The cluster did not respond in time." + seeOverview},
}

// explain converts an error to an HTTP status, and a message that says what is wrong and what to do.
func explain(err error) *problem {
	if p, ok := errors.AsType[*problem](err); ok {
		return p
	}
	if rejection, ok := errors.AsType[*web.Error](err); ok {
		return &problem{status: rejection.Status, Text: rejection.Reason}
	}
	if condition, ok := errors.AsType[*broker.ConditionError](err); ok {
		return &problem{status: http.StatusUnauthorized, Text: "You can't log in from here: " + condition.Error() + "."}
	}
	if lacking, ok := errors.AsType[permission.Missing](err); ok {
		return &problem{status: http.StatusForbidden, Text: notAllowed + ": " + lacking.Error() + ". An administrator can add an ACL for that."}
	}
	for _, each := range explanations {
		if slices.ContainsFunc(each.errs, func(target error) bool { return errors.Is(err, target) }) {
			return &problem{status: each.status, Text: each.text}
		}
	}
	code, isCode := errors.AsType[*kerr.Error](err)
	switch {
	case errors.As(err, new(*net.OpError)), errors.Is(err, io.EOF), isUnknownBroker(err):
		return &problem{status: http.StatusBadGateway, Text: "A node of the cluster can't be reached." + seeOverview}
	case passing.Is(err):
		return &problem{status: http.StatusServiceUnavailable, Text: "A partition or group has no leader at the moment." + seeOverview}
	case isCode:
		return &problem{status: http.StatusConflict, Text: "The cluster rejected this: " + code.Description + " (" + code.Message + ")"}
	}
	return &problem{status: http.StatusBadGateway, Text: err.Error()}
}

// isUnknownBroker reports whether a request was for a node that is not running. franz-go does not
// export that error.
func isUnknownBroker(err error) bool { return strings.Contains(err.Error(), "unknown broker") }
