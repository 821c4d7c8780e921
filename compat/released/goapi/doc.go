// Package goapi checks at compile time that programs written against a release still compile. It
// uses every name that the release exported outside internal, with its type. Composite literals,
// interface implementations and method values are covered too. Each release's file has what the
// earlier ones lack.
package goapi

func is[T any](value T) T { return value }
