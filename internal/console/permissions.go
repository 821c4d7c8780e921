package console

import (
	"cmp"
	"errors"
	"net/http"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/protocol/permission"
)

// resources holds the names in a request's query or body.
type resources struct{ Name, Topic, Group string }

// needs returns the permissions that a request needs. The brokers enforce them. The console lists
// them only because an error code does not name the missing one.
type needs func(resources) []permission.Need

func onCluster(operation kmsg.ACLOperation) needs {
	return func(resources) []permission.Need { return permission.OnCluster(operation) }
}

func onTopic(operation kmsg.ACLOperation) needs {
	return func(r resources) []permission.Need {
		if name := cmp.Or(r.Topic, r.Name); name != "" {
			return permission.OnTopic(name, operation)
		}
		return nil
	}
}

func onGroup(operation kmsg.ACLOperation) needs {
	return func(r resources) []permission.Need {
		return append(permission.OnGroup(cmp.Or(r.Group, r.Name), operation), onTopic(permission.Read)(resources{Topic: r.Topic})...)
	}
}

// lacking returns an error that names the permissions which the user lacks. It returns nil if there
// are none or the cluster can't report them, because the request is then decided by the brokers.
func (c *call) lacking(needed needs) error {
	if needed == nil {
		return nil
	}
	names := resources{Name: c.text("name"), Topic: c.text("topic")}
	if c.Method == http.MethodPost && c.decode(&names) != nil {
		return nil
	}
	if err := permission.Require(c.Context(), c.client, needed(names)...); errors.As(err, new(permission.Missing)) {
		return err
	}
	return nil
}
