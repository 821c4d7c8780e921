package preflight

import (
	"context"
	"fmt"

	"odradek/internal/mirror"
)

// serviceAccess names what each managed service keeps outside Kafka's protocol to control access.
var serviceAccess = map[mirror.Service]string{
	mirror.MSK:            "IAM policies and the SCRAM passwords in Secrets Manager",
	mirror.ConfluentCloud: "role bindings, API keys and identity pools",
	mirror.EventHubs:      "Azure roles and shared access policies",
}

// checkService reports what a mirror can't do with a managed service.
func (c *checker) checkService(ctx context.Context) {
	var service mirror.Service
	err := c.retry(ctx, func(ctx context.Context) (err error) {
		service, err = mirror.DetectService(ctx, c.Client)
		return err
	})
	if err != nil {
		c.addUnchecked("the brokers' addresses", "Describe on the cluster", err)
	}
	if service != "" {
		c.add(Task, fmt.Sprintf("the %s of %s are not copied", serviceAccess[service], service), "Create users or set up OAUTHBEARER on odradek, and add ACLs for them")
	}
	switch service {
	case mirror.MSK:
		c.add(Unseen, "schemas in the AWS Glue Schema Registry, which are not copied", "Keep using that registry for the records that refer to it")
	case mirror.EventHubs:
		c.add(Unseen, "clients that use AMQP or HTTP, their checkpoints, and schemas in the Azure Schema Registry", "Move these clients to Kafka's protocol first")
	}
	if !c.hasSchemasTopic && (c.HasRegistry || service == mirror.ConfluentCloud) {
		c.add(Task, "schemas are not mirrored, because the cluster shows no topic _schemas", "Copy them with odradek mirror schemas, which keeps their IDs")
	}
}
