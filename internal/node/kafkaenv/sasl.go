package kafkaenv

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"odradek/broker/sasl"
)

const (
	mechanismsKey = "sasl.enabled.mechanisms"
	plainModule   = "org.apache.kafka.common.security.plain.PlainLoginModule"
	scramModule   = "org.apache.kafka.common.security.scram.ScramLoginModule"
)

// modules are the JAAS login modules of the mechanisms that have users and passwords.
var modules = map[string]string{sasl.Plain: plainModule, sasl.ScramSHA256: scramModule, sasl.ScramSHA512: scramModule}

// saslListeners returns the sorted names of the listeners that authenticate with SASL.
func (t *translation) saslListeners() []string {
	protocols := t.protocols()
	return slices.DeleteFunc(slices.Sorted(maps.Keys(protocols)), func(name string) bool { return !protocols[name].Authenticates() })
}

// mechanisms returns the password-based SASL mechanisms (PLAIN and SCRAM) that a listener enables.
func (t *translation) mechanisms(listener string) []string {
	enabled := splitList(cmp.Or(t.value(listenerKey(listener, mechanismsKey)), t.value(mechanismsKey)))
	return slices.DeleteFunc(enabled, func(mechanism string) bool { return modules[mechanism] == "" })
}

var jaasOption = regexp.MustCompile(`-Djava\.security\.auth\.login\.config==?["']?([^\s"']+)`)

// jaasFile applies the JAAS file that KAFKA_OPTS names. As in Kafka, a listener uses the section
// LISTENER.KafkaServer, or else KafkaServer. The other options for Java have no effect.
func (t *translation) jaasFile() error {
	const variable = "KAFKA_OPTS"
	option, listeners := jaasOption.FindStringSubmatch(t.variables[variable]), t.saslListeners()
	if option == nil || len(listeners) == 0 {
		return nil
	}
	t.take(variable)
	text, err := t.readFile(option[1], variable)
	if err != nil {
		return err
	}
	sections := parseJAAS(text)
	for _, listener := range listeners {
		logins := sections[strings.ToLower(listener)+".KafkaServer"]
		if logins == nil {
			logins = sections["KafkaServer"]
		}
		for _, mechanism := range t.mechanisms(listener) {
			if i := slices.IndexFunc(logins, func(login string) bool { return strings.HasPrefix(login, modules[mechanism]) }); i >= 0 {
				t.derive(listenerKey(listener, mechanism, "sasl.jaas.config"), logins[i], variable)
			}
		}
	}
	return nil
}

// jaasToken matches a quoted string, a comment, or any one character.
var jaasToken = regexp.MustCompile(`(?s)"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|/\*.*?\*/|//[^\r\n]*|.`)

// parseJAAS splits a JAAS file into its logins, by section. Package config checks their syntax.
func parseJAAS(text string) map[string][]string {
	sections := map[string][]string{}
	section := ""
	var pending strings.Builder
	for _, token := range jaasToken.FindAllString(text, -1) {
		switch {
		case strings.HasPrefix(token, "//") || strings.HasPrefix(token, "/*"):
			pending.WriteByte(' ')
			continue
		case token == "{":
			section = strings.TrimSpace(pending.String())
		case token == "}":
			section = ""
		case token != ";":
			pending.WriteString(token)
			continue
		case section != "":
			sections[section] = append(sections[section], strings.TrimSpace(pending.String())+";")
		}
		pending.Reset()
	}
	return sections
}

type user struct{ name, password string }

// bitnamiUsers applies Bitnami's variables for the users of clients, brokers and controllers.
// Unlike that image, it has no default passwords.
func (t *translation) bitnamiUsers() error {
	const variable = "KAFKA_CLIENT_USERS, KAFKA_INTER_BROKER_USER or KAFKA_CONTROLLER_USER"
	const controllerUser = "controller_user"
	listeners := t.saslListeners()
	if len(listeners) == 0 {
		return nil
	}
	clients, clientsErr := t.users("KAFKA_CLIENT_USERS", "KAFKA_CLIENT_PASSWORDS", "user")
	brokers, brokersErr := t.users("KAFKA_INTER_BROKER_USER", "KAFKA_INTER_BROKER_PASSWORD", "user")
	controllers, controllersErr := t.users("KAFKA_CONTROLLER_USER", "KAFKA_CONTROLLER_PASSWORD", controllerUser)
	if err := errors.Join(clientsErr, brokersErr, controllersErr); err != nil || len(clients)+len(brokers)+len(controllers) == 0 {
		return err
	}
	t.derive(mechanismsKey, strings.Join(slices.Sorted(maps.Keys(modules)), ","), variable)
	var initial []string
	for _, listener := range listeners {
		own, others, from := []user(nil), clients, variable
		switch {
		case slices.Contains(splitList(strings.ToUpper(cmp.Or(t.value("controller.listener.names"), "CONTROLLER"))), listener):
			own, others = controllers, nil
			t.derive(listenerKey(listener, mechanismsKey), cmp.Or(t.value("sasl.mechanism.controller.protocol"), sasl.Plain), variable)
			if own == nil && t.isSingleNode() && len(t.quorum()) == 1 {
				// This listener accepts the node's own login even if the cluster does not store it.
				own = []user{{controllerUser, rand.Text()}}
			} else if own == nil {
				from = "set KAFKA_CONTROLLER_USER and KAFKA_CONTROLLER_PASSWORD on every node"
			}
		case listener == t.interBrokerListener():
			own = brokers
			if own == nil && t.isSingleNode() && len(clients) > 0 {
				// The node connects to itself as the first client, which gains no permissions by that.
				// A random password would not match the stored SCRAM credential after a restart.
				own, others = clients[:1], clients[1:]
			} else if own == nil {
				from = "set KAFKA_INTER_BROKER_USER and KAFKA_INTER_BROKER_PASSWORD on every node"
			}
		}
		for _, mechanism := range t.mechanisms(listener) {
			t.derive(listenerKey(listener, mechanism, "sasl.jaas.config"), login(mechanism, own, others), from)
		}
	}
	// Any node may be the one that bootstraps the cluster, so initial.scram.users must list the
	// users of all roles on every node. The controllers' users are included only if controllers use
	// SCRAM, because a SCRAM user can log in on every listener.
	all := slices.Concat(clients, brokers)
	controllerMechanism := t.value("sasl.mechanism.controller.protocol")
	if modules[controllerMechanism] == scramModule {
		all = append(all, controllers...)
	}
	for _, mechanism := range []string{sasl.ScramSHA256, sasl.ScramSHA512} {
		enables := func(listener string) bool { return slices.Contains(t.mechanisms(listener), mechanism) }
		if !slices.Contains(t.list(mechanismsKey), mechanism) && !slices.ContainsFunc(listeners, enables) {
			continue
		}
		for _, u := range all {
			if strings.ContainsAny(u.name+u.password, `,]"`) {
				return fmt.Errorf("%s: with SCRAM, names and passwords must not contain commas, closing brackets or quotation marks", origin(variable))
			}
			initial = append(initial, fmt.Sprintf("%s=[name=%s,password=%s]", mechanism, u.name, u.password))
		}
	}
	t.derive("initial.scram.users", strings.Join(initial, ","), variable)
	return nil
}

// quorum returns the controllers that the variables name.
func (t *translation) quorum() []string {
	return splitList(cmp.Or(t.value("controller.quorum.voters"), t.value("controller.quorum.bootstrap.servers")))
}

// isSingleNode reports whether the node has both roles, and the variables name no second controller.
func (t *translation) isSingleNode() bool {
	return len(t.list("process.roles")) != 1 && len(t.quorum()) <= 1
}

// users returns the users that a pair of variables defines, one for names and one for passwords.
// The variables hold lists if their names are plural, such as KAFKA_CLIENT_USERS, and single values
// otherwise.
func (t *translation) users(namesVariable, passwordsVariable, defaultName string) (users []user, err error) {
	name, password := t.take(namesVariable), t.take(passwordsVariable)
	if name+password == "" {
		return nil, nil
	}
	names, passwords := []string{cmp.Or(name, defaultName)}, []string{password}
	if strings.HasSuffix(namesVariable, "S") {
		names, passwords = splitList(names[0]), splitList(password)
	}
	if password == "" || len(names) != len(passwords) {
		return nil, fmt.Errorf("%s: expected one password for each user in %s", origin(passwordsVariable), namesVariable)
	}
	for i := range names {
		users = append(users, user{names[i], passwords[i]})
	}
	return users, nil
}

// interBrokerListener returns the name of the listener on which brokers connect to each other.
func (t *translation) interBrokerListener() string {
	if name := t.value("inter.broker.listener.name"); name != "" {
		return strings.ToUpper(name)
	}
	if protocol := cmp.Or(t.value("security.inter.broker.protocol"), "PLAINTEXT"); t.protocols()[protocol] != "" {
		return protocol
	}
	first, _, _ := strings.Cut(t.value("listeners"), ":")
	return strings.ToUpper(first)
}

// login returns the value of sasl.jaas.config for a listener. own holds the user that this node
// logs in as, if there is one. others holds the additional users that the listener accepts.
func login(mechanism string, own, others []user) string {
	quote := strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace
	text := modules[mechanism] + " required"
	for _, u := range own {
		text += fmt.Sprintf(` username="%s" password="%s"`, quote(u.name), quote(u.password))
	}
	if mechanism == sasl.Plain {
		for _, u := range slices.Concat(others, own) {
			text += fmt.Sprintf(` "user_%s"="%s"`, quote(u.name), quote(u.password))
		}
	}
	return text + ";"
}
