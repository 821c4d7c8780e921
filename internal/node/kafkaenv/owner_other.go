//go:build !unix

package kafkaenv

import "odradek/broker/config"

// WithOwnerAdvice returns err, because files have no user ID on this platform.
func WithOwnerAdvice(err error, _ config.Node, _ int) error { return err }
