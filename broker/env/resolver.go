package env

import "context"

// Resolver is an optional interface of a Net whose addresses may have host names.
type Resolver interface {
	// LookupHost returns the IP addresses of a host, in the order in which to try them. If the name
	// does not exist, the error is a *net.DNSError with IsNotFound.
	LookupHost(ctx context.Context, host string) ([]string, error)
}
