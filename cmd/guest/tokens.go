//go:build wasip1

package main

import (
	"log/slog"
	"strings"

	"odradek/broker/base/strset"
	"odradek/broker/config"
	"odradek/broker/sasl"
	"odradek/broker/secure"
)

// unsignedTokens accepts every token of the form USER:GROUP,GROUP. A simulation has no identity
// provider, and tests what a node does with the result of a login.
type unsignedTokens struct{}

func openUnsignedTokens(config.OAuth, *slog.Logger) (secure.TokenChecker, error) {
	return unsignedTokens{}, nil
}

// Start implements secure.TokenChecker. There are no keys to load.
func (unsignedTokens) Start(secure.TokenChecker) {}

// Check implements secure.TokenChecker.
func (unsignedTokens) Check(token string) (*sasl.Identity, error) {
	user, groups, _ := strings.Cut(token, ":")
	return &sasl.Identity{User: user, Groups: strset.Of(strings.FieldsFunc(groups, func(r rune) bool { return r == ',' })...)}, nil
}
