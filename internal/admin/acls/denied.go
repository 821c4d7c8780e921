package acls

import (
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// OperationName returns the name of an operation as the manual writes it, such as DescribeConfigs.
func OperationName(operation kmsg.ACLOperation) (name string) {
	for word := range strings.SplitSeq(operation.String(), "_") {
		name += word[:1] + strings.ToLower(word[1:])
	}
	return name
}

// Denied rewords an authorization error, whose code names neither the operation nor the resource.
func Denied(cause error, operation, resource string) error {
	return denial{cause, fmt.Sprintf("this needs the permission %s on %s", operation, resource)}
}

type denial struct {
	cause   error
	message string
}

func (d denial) Error() string { return d.message }

func (d denial) Unwrap() error { return d.cause }
