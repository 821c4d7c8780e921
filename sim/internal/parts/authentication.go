package parts

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"odradek/chaos"
	"odradek/chaos/apps/external"
	"odradek/chaos/workload"
	"odradek/sim/faults"
	"odradek/sim/guest"
)

// reauthenticationMs is the session lifetime of a connection. It is short, so that every run has
// many reauthentications.
const reauthenticationMs = 5000

// nodeUser is both the user name and the password with which nodes authenticate to each other.
const nodeUser = "node"

// Authentication requires a login on all of a node's listeners. In plans with an app, only the login of
// its services file can require that; it is nil otherwise.
func Authentication(c *Context, login *external.Login) Part {
	return Part{Configure: func(task *guest.Task, _ int, _ faults.Layout) { authenticate(task.Settings, c.Plan, login) }}
}

func authenticate(settings map[string]string, plan *chaos.Plan, appLogin *external.Login) {
	if appLogin != nil {
		listeners := []string{"PLAINTEXT"}
		if plan.Cluster.ClientListener {
			listeners = append(listeners, "CLIENTS")
		}
		own := appLogin.Settings(listeners...)
		for _, key := range slices.Sorted(maps.Keys(own)) {
			settings[key] = own[key]
		}
		return
	}
	mechanism := plan.Cluster.Mechanism
	if mechanism == "" || plan.App != nil {
		return
	}
	login := fmt.Sprintf(`org.apache.kafka.common.security.scram.ScramLoginModule required username="%s" password="%s";`, nodeUser, nodeUser)
	if mechanism == "PLAIN" {
		login = fmt.Sprintf(`org.apache.kafka.common.security.plain.PlainLoginModule required username="%s" password="%s" user_%s="%s" user_%s="%s";`,
			nodeUser, nodeUser, nodeUser, nodeUser, workload.User, workload.Password)
	} else {
		user := mechanism + "=[name=%s,password=%s,iterations=4096]"
		settings["initial.scram.users"] = fmt.Sprintf(user+","+user, nodeUser, nodeUser, workload.User, workload.Password)
	}
	settings["sasl.enabled.mechanisms"] = mechanism
	settings["connections.max.reauth.ms"] = fmt.Sprint(reauthenticationMs)
	var protocols []string
	for _, listener := range []string{"CLIENTS", "PLAINTEXT", "CONTROLLER"} {
		protocols = append(protocols, listener+":SASL_PLAINTEXT")
		settings["listener.name."+strings.ToLower(listener+"."+mechanism)+".sasl.jaas.config"] = login
	}
	settings["listener.security.protocol.map"] = strings.Join(protocols, ",")
}
