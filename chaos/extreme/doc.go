// Package extreme generates the requests of a tenant who takes every field of the protocol to its
// limits: the longest strings, extreme numbers, other tenants' names, duplicates and long arrays.
//
// It walks the request types of kmsg, which are generated from the protocol's schemas, so a new API,
// version or field is covered without a change here. Each request is a valid one with one or two
// fields changed, and follows the requests that it depends on. It therefore gets past the first
// validation, which a random request rarely does.
//
// Package bench/counts measures what these requests cost a broker. Simulations send them alongside
// the other clients' requests, which must be unaffected.
package extreme
