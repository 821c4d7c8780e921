package parts

import (
	"fmt"
	"maps"
	"strings"

	"odradek/chaos"
	"odradek/chaos/workload"
	"odradek/linearizability/history"
	"odradek/sim/check"
	"odradek/sim/clock"
	"odradek/sim/faults"
	"odradek/sim/guest"
)

// guestPort is the listener for users who must authenticate and have only the permissions that ACLs
// grant.
const guestPort = 9095

// guardName is the client that changes ACLs and tests them as an unprivileged user.
const guardName = "guard"

// ACLs changes the plan's ACLs, tests them as an unprivileged user, and runs the second tenant.
func ACLs(c *Context) Part {
	if len(c.Plan.Rights) == 0 {
		return Part{}
	}
	rights := check.NewRights(c.Plan)
	task := guestClient(c, guest.RoleGuard, guardName, c.Plan.Phases.HealEnd())
	task.Rights, task.DeadLetters = c.Plan.Rights, c.Plan.DeadLetterGroups()
	all := []Client{{task, Handlers{Stdout: func(_ clock.Time, line []byte) { c.FailOn(rights.Take(line)) }}}}
	if c.Plan.Tenant != nil {
		task := guestClient(c, guest.RoleTenant, "tenant", c.Plan.Phases.FaultsEnd())
		task.Tenant = c.Plan.Tenant
		all = append(all, Client{Task: task})
	}
	return Part{
		Configure: func(task *guest.Task, number int, layout faults.Layout) {
			guard(task.Settings, c.Plan, layout.Address(number))
		},
		Clients: all,
		Check: func(*history.Table) error {
			rights.Judge(c)
			return nil
		},
	}
}

// guard adds the authorizer and the listener for unprivileged users to a node's settings. All other
// users are super users.
func guard(settings map[string]string, plan *chaos.Plan, address string) {
	protocols := settings["listener.security.protocol.map"]
	if protocols == "" {
		protocols = "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT"
	}
	protocols = strings.Replace(protocols, "CONTROLLER:PLAINTEXT", "CONTROLLER:SASL_PLAINTEXT", 1)
	guardControllers(settings, plan)
	settings["listener.security.protocol.map"] = protocols + ",GUESTS:SASL_PLAINTEXT"
	settings["listeners"] += fmt.Sprintf(",GUESTS://%s:%d", address, guestPort)
	settings["listener.name.guests.sasl.enabled.mechanisms"] = "PLAIN"
	settings["listener.name.guests.plain.sasl.jaas.config"] = fmt.Sprintf(
		"org.apache.kafka.common.security.plain.PlainLoginModule required user_%[1]s=%[1]q user_%[2]s=%[2]q user_%[3]s=%[3]q;",
		workload.RightsRoot, workload.RightsGuest, workload.TenantUser)
	settings["listener.name.guests.plain.connections.max.reauth.ms"] = fmt.Sprint(reauthenticationMs)
	if chaos.NamesGroups(plan.Rights) {
		maps.Copy(settings, map[string]string{
			"listener.name.guests.sasl.enabled.mechanisms":               "PLAIN,OAUTHBEARER",
			"listener.name.guests.oauthbearer.connections.max.reauth.ms": "60000",
			// A node requires these, although the tokens of a simulation have no signature or claims.
			"sasl.oauthbearer.jwks.endpoint.url": "file:///unused",
			"sasl.oauthbearer.expected.issuer":   "unused",
			"sasl.oauthbearer.expected.audience": "unused",
		})
	}
	settings["authorizer.class.name"] = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"
	settings["super.users"] = "User:ANONYMOUS;User:" + nodeUser + ";User:" + workload.User + ";User:" + workload.RightsRoot
	settings["acl.stale.max.ms"] = fmt.Sprint(plan.Cluster.ACLsStaleMax().Milliseconds())
}

// guardControllers lets both the nodes and the unprivileged test user log in to the controller
// listener, so that only authorization keeps that user out. The plan's SASL mechanism is listed
// first, so the nodes keep using it.
func guardControllers(settings map[string]string, plan *chaos.Plan) {
	mechanisms := "PLAIN"
	if own := plan.Cluster.Mechanism; own != "" && own != mechanisms {
		mechanisms = own + "," + mechanisms
	}
	settings["listener.name.controller.sasl.enabled.mechanisms"] = mechanisms
	settings["listener.name.controller.plain.sasl.jaas.config"] = fmt.Sprintf(
		"org.apache.kafka.common.security.plain.PlainLoginModule required username=%[1]q password=%[1]q user_%[1]s=%[1]q user_%[2]s=%[2]q;",
		nodeUser, workload.RightsGuest)
}

// guestClient returns the task of a client that uses the listener for unprivileged users.
func guestClient(c *Context, role, name string, until chaos.Duration) guest.Task {
	task := c.Tasks.Client(role, name, until)
	for i := range task.Seeds {
		task.Seeds[i] = fmt.Sprintf("%s:%d", c.Faults.Layout().Address(i+1), guestPort)
	}
	return task
}
