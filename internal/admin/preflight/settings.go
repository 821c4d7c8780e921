package preflight

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"slices"
	"strings"

	"odradek/broker"
	"odradek/broker/config"
	"odradek/broker/env"
	"odradek/broker/env/memenv"
	"odradek/broker/secure"
	"odradek/broker/secure/tlsnet"
	"odradek/internal/node/kafkaenv"
	"odradek/internal/node/providers"
)

// checkFile checks a server.properties as odradek serve does on an empty data directory.
func (c *checker) checkFile() {
	var warnings []string
	c.File, warnings = providers.Resolve(c.File)
	l := load(c.File)
	c.addErrors(l, c.File)
	c.addWarnings(append(warnings, l.warnings...), c.File)
	c.checkIgnoredFeatures(c.File)
	c.checkQuorum(c.File, l)
	c.checkTLS(l.node)
	if l.complete {
		c.checkNodeLogins(l)
	}
}

// addErrors reports the errors of loading the settings.
func (c *checker) addErrors(l loading, settings []config.Property) {
	for _, err := range l.errs {
		text, origins := cutOrigin(err.Error(), settings)
		remedy := remedyFor(keyOf(err))
		if len(origins) > 0 && strings.HasSuffix(origins[0], dynamicSuffix) {
			remedy = "Change or delete this setting on Kafka, because a new node would not start with it"
		}
		c.add(Obstacle, text, remedy, origins...)
	}
	if !l.complete {
		c.add(Unchecked, "some security settings and plug-ins depend on a setting that is rejected", "Correct the rejected settings, and repeat the check")
	}
}

func (c *checker) addWarnings(warnings []string, settings []config.Property) {
	for _, warning := range warnings {
		text, origins := cutOrigin(warning, settings)
		c.add(Note, text, "", origins...)
	}
}

// cutOrigin removes the origin of one of the settings from the start of a message, if it has one.
func cutOrigin(message string, settings []config.Property) (text string, origins []string) {
	for _, p := range settings {
		if text, found := strings.CutPrefix(message, p.Origin+": "); found {
			return text, []string{p.Origin}
		}
	}
	return strings.TrimPrefix(message, ": "), nil // a stand-in has no origin
}

func remedyFor(key string) string {
	switch {
	case key == mechanismsKey:
		return "Move the clients to an allowed mechanism, such as SCRAM-SHA-512, while they still use Kafka, and enable only those on the new nodes"
	case key == "authorizer.class.name":
		return "Express the rules of this authorizer as ACLs, and use Kafka's StandardAuthorizer on the new nodes; without the key, every client may do everything"
	case strings.HasSuffix(key, ".policy.class.name"):
		return "Remove the key from the files of the new nodes, and limit who may create and alter topics with ACLs"
	case strings.HasSuffix(key, ".sasl.jaas.config"):
		return "Set the key in the files of the new nodes; they do not read the JAAS file that java.security.auth.login.config names"
	}
	return "Correct this in the files of the new nodes, which would not start"
}

// checkIgnoredFeatures reports the settings with which a node starts, but which leave work for the operator.
func (c *checker) checkIgnoredFeatures(settings []config.Property) {
	for _, p := range settings {
		switch value := strings.TrimSpace(p.Value); {
		case value == "":
		case p.Key == "delegation.token.secret.key", p.Key == "delegation.token.master.key":
			c.add(Task, "delegation tokens are not copied", "List them with kafka-delegation-tokens --describe, and issue new ones on odradek", p.Origin)
		case strings.HasSuffix(p.Key, ".reporters") && config.IsKnownInert(p.Key) && value != "org.apache.kafka.common.metrics.JmxReporter":
			c.add(Task, "metric reporters are Java plug-ins, and are not loaded", "Collect the nodes' Prometheus metrics instead", p.Origin)
		}
	}
}

// checkQuorum reports what the new nodes need to form a cluster of their own.
func (c *checker) checkQuorum(settings []config.Property, l loading) {
	c.add(Task, "odradek can't use Kafka's data directories or controllers",
		"Give each new node an empty data directory and its own addresses, and name only new nodes as controllers")
	if kafkaenv.NamesControllers(settings) {
		return
	}
	f := Finding{Kind: Task, What: "ZooKeeper is not used and no controllers are named, so each new node would be a cluster of its own",
		Subjects: kafkaenv.ClusterEvidence(settings), Remedy: kafkaenv.JoinAdvice, Lines: kafkaenv.JoinLines(l.settings, l.node)}
	if len(c.brokers) > 1 {
		f.Subjects = append(f.Subjects, fmt.Sprintf("the cluster has %d brokers", len(c.brokers)))
	}
	if len(f.Subjects) > 0 {
		f.Kind = Obstacle
	}
	if f.Kind == Obstacle || kafkaenv.UsesZooKeeper(settings) {
		c.Findings = append(c.Findings, f)
	}
}

// checkTLS loads the key stores, trust stores and mapping rules of the listeners.
func (c *checker) checkTLS(node config.Node) {
	for _, l := range append(slices.Clone(node.Listeners), node.Quorum) {
		if l.TLS == nil {
			continue
		}
		_, err := tlsnet.Open(nil, *l.TLS, slog.New(slog.DiscardHandler))
		if errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission) {
			c.add(Unchecked, err.Error(), "Repeat the check on the broker's machine, as a user who may read its key stores", "listener "+l.Name)
		} else if err != nil {
			c.add(Obstacle, strings.ReplaceAll(err.Error(), "\n", "; "), `Correct this for the new nodes; see "Differences from Java" in docs/security.md`, "listener "+l.Name)
		}
	}
}

// checkNodeLogins runs the part of a node's start that sets up its connections to other nodes,
// and lets the node log in to its own controller port, in memory.
func (c *checker) checkNodeLogins(l loading) {
	err := broker.CheckSecurity(broker.Options{
		Env: env.Env{Net: memenv.NewNet(), Disk: memenv.NewDisk()}, Static: l.static, Logger: slog.New(slog.DiscardHandler),
		TLS: func(inner env.Net, settings config.TLS, logger *slog.Logger) (secure.TLSNet, error) {
			if network, err := tlsnet.Open(inner, settings, logger); err == nil {
				return network, nil
			}
			return unloadedTLS{inner}, nil
		},
	})
	switch {
	case err == nil, errors.Is(err, errUnloadedTLS):
	case !errors.Is(err, broker.ErrLoginRejected):
		c.add(Obstacle, err.Error(), remedyFor(""))
	case len(l.errs) == 0: // otherwise a stand-in may be the cause
		c.add(Obstacle, strings.ReplaceAll(err.Error(), "\n", "; "), "Correct this in the files of the new nodes, which would start, but not serve")
	}
}

// unloadedTLS stands in for a network whose key stores checkTLS reports, so that they hide no other error.
type unloadedTLS struct{ env.Net }

func (unloadedTLS) Set(config.TLS) error { return errors.ErrUnsupported }

var errUnloadedTLS = errors.New("the key stores are not loaded")

func (unloadedTLS) Dial(context.Context, string) (net.Conn, error) { return nil, errUnloadedTLS }
