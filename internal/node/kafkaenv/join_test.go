package kafkaenv

import (
	"fmt"
	"strings"
	"testing"

	"odradek/broker/base/testutil"
	"odradek/broker/config"
)

func TestPrintedLinesSecureTheControllerPort(t *testing.T) {
	const login = `org.apache.kafka.common.security.scram.ScramLoginModule required username="node" password="hunter2";`
	file := "broker.id=1\nzookeeper.connect=a:1,b:1\nlog.dirs=" + strings.ReplaceAll(t.TempDir(), `\`, "/") + `
listeners=INSIDE://:9092,OUTSIDE://:9093
listener.security.protocol.map=INSIDE:SASL_SSL,OUTSIDE:SSL
inter.broker.listener.name=INSIDE
listener.name.inside.sasl.enabled.mechanisms=SCRAM-SHA-512
listener.name.inside.scram-sha-512.sasl.jaas.config=` + login + "\n"
	load := func(text string) ([]config.Property, config.Node) {
		properties, err := config.ParseProperties(text)
		testutil.Must(t, err)
		static, _, err := config.Load(properties)
		testutil.Must(t, err)
		return properties, static.Node()
	}
	_, err := CheckZooKeeperFile(load(file))
	_, lines, found := strings.Cut(fmt.Sprint(err), JoinAdvice+":\n")
	if !found || strings.Contains(lines, "hunter2") {
		t.Fatalf("got the error %v, want one with the lines to add and without the password", err)
	}
	properties, node := load(file + strings.NewReplacer(
		"<the value of listener.name.inside.sasl.enabled.mechanisms>", "SCRAM-SHA-512",
		"<the value of listener.name.inside.scram-sha-512.sasl.jaas.config>", login,
		"<the nodes' user>", "node", "<its password>", "hunter2").Replace(lines))
	if _, err := CheckZooKeeperFile(properties, node); err != nil || node.Quorum.Protocol != config.SASLSSL || valueOf(properties, "initial.scram.users") == "" {
		t.Errorf("with these lines, got the error %v and a controller port with %s, want SASL_SSL and the nodes' user:\n%s", err, node.Quorum.Protocol, lines)
	}
}
