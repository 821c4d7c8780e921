package sim

import (
	"fmt"
	"strings"

	"odradek/chaos/workload"
	"odradek/sim/guest"
)

// guestPort is the listener for users who must authenticate and have only the permissions that ACLs
// grant.
const guestPort = 9095

// guardName is the client that changes ACLs and tests them as an unprivileged user.
const guardName = "guard"

// guard adds the authorizer and the listener for unprivileged users to a node's settings. All other
// users are super users.
func (t tasks) guard(settings map[string]string, number int) {
	if len(t.plan.Rights) == 0 {
		return
	}
	protocols := settings["listener.security.protocol.map"]
	if protocols == "" {
		protocols = "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT"
	}
	protocols = strings.Replace(protocols, "CONTROLLER:PLAINTEXT", "CONTROLLER:SASL_PLAINTEXT", 1)
	t.guardControllers(settings)
	settings["listener.security.protocol.map"] = protocols + ",GUESTS:SASL_PLAINTEXT"
	settings["listeners"] += fmt.Sprintf(",GUESTS://%s:%d", t.layout.Address(number), guestPort)
	settings["listener.name.guests.sasl.enabled.mechanisms"] = "PLAIN"
	settings["listener.name.guests.plain.sasl.jaas.config"] = fmt.Sprintf(
		"org.apache.kafka.common.security.plain.PlainLoginModule required user_%[1]s=%[1]q user_%[2]s=%[2]q user_%[3]s=%[3]q;",
		workload.RightsRoot, workload.RightsGuest, workload.TenantUser)
	settings["listener.name.guests.plain.connections.max.reauth.ms"] = fmt.Sprint(reauthenticationMs)
	settings["authorizer.class.name"] = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"
	settings["super.users"] = "User:ANONYMOUS;User:" + nodeUser + ";User:" + workload.User + ";User:" + workload.RightsRoot
	settings["acl.stale.max.ms"] = fmt.Sprint(t.plan.Cluster.ACLsStaleMax().Milliseconds())
}

// guardControllers lets both the nodes and the unprivileged test user log in to the controller
// listener, so that only authorization keeps that user out. The plan's SASL mechanism is listed
// first, so the nodes keep using it.
func (t tasks) guardControllers(settings map[string]string) {
	mechanisms := "PLAIN"
	if own := t.plan.Cluster.Mechanism; own != "" && own != mechanisms {
		mechanisms = own + "," + mechanisms
	}
	settings["listener.name.controller.sasl.enabled.mechanisms"] = mechanisms
	settings["listener.name.controller.plain.sasl.jaas.config"] = fmt.Sprintf(
		"org.apache.kafka.common.security.plain.PlainLoginModule required username=%[1]q password=%[1]q user_%[1]s=%[1]q user_%[2]s=%[2]q;",
		nodeUser, workload.RightsGuest)
}

// aclClient returns the task of the client that applies the plan's ACL changes.
func (t tasks) aclClient() guest.Task {
	task := t.client(guest.RoleGuard, guardName, t.plan.Phases.HealEnd())
	task.Rights, task.DeadLetters = t.plan.Rights, t.plan.DeadLetterGroups()
	return t.onGuestListener(task)
}

// tenant returns the task of the plan's second tenant.
func (t tasks) tenant() guest.Task {
	task := t.client(guest.RoleTenant, "tenant", t.plan.Phases.FaultsEnd())
	task.Tenant = t.plan.Tenant
	return t.onGuestListener(task)
}

func (t tasks) onGuestListener(task guest.Task) guest.Task {
	for i := range task.Seeds {
		task.Seeds[i] = fmt.Sprintf("%s:%d", t.layout.Address(i+1), guestPort)
	}
	return task
}
