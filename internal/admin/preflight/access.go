package preflight

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/passing"
	"odradek/internal/admin/acls"
	"odradek/internal/admin/doctor"
	"odradek/internal/mirror"
)

// checkACLs reports the ACLs that would not match, and those that a mirror does not copy as they are.
func (c *checker) checkACLs(ctx context.Context) {
	var bindings []acls.Binding
	var uncopied map[string][]string
	err := c.retry(ctx, func(ctx context.Context) (err error) {
		if bindings, err = acls.Describe(ctx, c.Client, acls.MatchAll()); err == nil {
			uncopied, err = mirror.ForecastACLs(ctx, c.Client, c.topics)
		}
		return err
	})
	if passing.IsUnsupported(err) {
		c.add(Task, "the cluster does not offer Kafka's ACL requests, so its permissions are not copied", "Add ACLs on odradek before you start the mirror")
	} else if err != nil && !errors.Is(err, kerr.SecurityDisabled) {
		c.addUnchecked("the ACLs", "Describe on the cluster", err)
	}
	var examined []doctor.ACL
	for _, b := range bindings {
		examined = append(examined, doctor.ACL{Principal: b.Principal, Denies: b.Permission == kmsg.ACLPermissionTypeDeny})
	}
	settings := map[string]string{}
	for _, p := range c.File {
		settings[p.Key] = p.Value
	}
	for _, f := range doctor.ExamineACLs(examined, doctor.ReadsGroups(settings)) {
		kind := Obstacle
		if f.Urgency == doctor.Advice {
			kind = Task
		}
		c.add(kind, f.What, f.Remedy)
	}
	for _, reason := range slices.Sorted(maps.Keys(uncopied)) {
		c.add(Task, "an ACL is not copied as it is: "+reason, "If the new cluster needs it, copy it with odradek export --only acls and odradek apply", uncopied[reason]...)
	}
}

func (c *checker) checkUsers(ctx context.Context) {
	var users kadm.DescribedUserSCRAMs
	err := c.retry(ctx, func(ctx context.Context) (err error) {
		users, err = c.admin.DescribeUserSCRAMs(ctx)
		return err
	})
	if err != nil {
		c.addUnchecked("the SCRAM users", "Describe on the cluster", err)
	}
	for _, name := range slices.Sorted(maps.Keys(users)) {
		c.add(Task, "SCRAM users are not copied, because Kafka does not reveal their credentials", "Create each of them with odradek user add", "user "+name)
	}
}

func (c *checker) checkQuotas(ctx context.Context) {
	var quotas kadm.DescribedClientQuotas
	err := c.retry(ctx, func(ctx context.Context) (err error) {
		quotas, err = c.admin.DescribeClientQuotas(ctx, false, nil)
		return err
	})
	if err != nil {
		c.addUnchecked("the quotas", "DescribeConfigs on the cluster", err)
	}
	var entities []string
	for _, quota := range quotas {
		if len(quota.Values) > 0 {
			entities = append(entities, quota.Entity.String())
		}
	}
	if slices.Sort(entities); len(entities) > 0 {
		c.add(Task, "quotas are not copied", "Save them with odradek export --only quotas, and set them with odradek apply", entities...)
	}
}
