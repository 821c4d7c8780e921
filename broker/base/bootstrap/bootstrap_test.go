package bootstrap

import (
	"slices"
	"strings"
	"testing"
)

func TestServersAcceptsTheFormsOfKafkasClients(t *testing.T) {
	for list, want := range map[string][]string{
		"":                                 nil,
		"a:1":                              {"a:1"},
		"a":                                {"a"},
		" a:1 , b:2,,c:3 d:4,":             {"a:1", "b:2", "c:3", "d:4"},
		"PLAINTEXT://a:1,SASL_SSL://b:2":   {"a:1", "b:2"},
		"my-listener://10.0.0.1:1/":        {"10.0.0.1:1"},
		"PLAINTEXT://:1":                   {"localhost:1"},
		"SSL://[::1]:1,[fe80::1%eth0]:2":   {"[::1]:1", "[fe80::1%eth0]:2"},
		"::1:9092,SSL://2001:db8::7:19092": {"[::1]:9092", "[2001:db8::7]:19092"},
		"::1,[::1]":                        {"::1", "[::1]"},
	} {
		if got := Servers(list); !slices.Equal(got, want) {
			t.Errorf("Servers(%q) = %q, want %q", list, got, want)
		}
	}
}

func FuzzServers(f *testing.F) {
	f.Add("PLAINTEXT://a:1, ::1:2,[::1]/")
	f.Fuzz(func(t *testing.T, list string) {
		for _, server := range Servers(list) {
			if strings.ContainsAny(server, ", /") {
				t.Errorf("Servers(%q) returned %q, want an address without separators", list, server)
			}
		}
	})
}
