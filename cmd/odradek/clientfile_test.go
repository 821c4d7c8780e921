package main

import (
	"strings"
	"testing"

	"odradek/broker/brokertest"
)

func TestBootstrapAddressesMayHaveAProtocol(t *testing.T) {
	source, target := brokertest.Start(t, brokertest.Topic("orders", 1)), brokertest.Start(t)
	from, to := "PLAINTEXT://"+source.Bootstrap()[0], "PLAINTEXT://"+target.Bootstrap()[0]
	for _, arguments := range [][]string{
		{"topic", "--list", "--bootstrap-server", from + ", " + from + ","},
		{"topic", "--list", "--command-config", writeTemp(t, "bootstrap.servers="+from)},
		{"mirror", "status", "--from", from, "--to", to},
	} {
		if out := mustRun(t, "", arguments...).stdout; !strings.Contains(out, "orders") {
			t.Errorf("%v printed %q, want the topic orders", arguments, out)
		}
	}
}
