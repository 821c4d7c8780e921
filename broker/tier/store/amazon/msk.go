package amazon

import (
	"context"
	"log/slog"
	"time"

	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/aws"

	"odradek/broker/config"
)

// loginPatience is how long a login waits for a renewal that is due. A session of Amazon MSK ends with
// its credentials, so a re-authentication with the old ones would gain no time.
const loginPatience = 3 * time.Second

// MSKMechanism returns the SASL mechanism AWS_MSK_IAM. It has the same sources of credentials as a
// store, and contacts none of them before the first login.
func MSKMechanism(settings config.IAM) (sasl.Mechanism, error) {
	transport, err := NewTransport(Lookup("", "", "AWS_CA_BUNDLE"), slog.New(slog.DiscardHandler))
	if err != nil {
		return nil, err
	}
	region := Lookup("", "", "AWS_REGION", "AWS_DEFAULT_REGION").Value
	from := environment(region, "$AWS_ACCESS_KEY_ID and $AWS_SECRET_ACCESS_KEY, or $AWS_PROFILE, or "+config.IAMInstanceRoleKey+"=true")
	if settings.Profile != "" {
		from = profile(Setting{settings.Profile, "awsProfileName"})
	} else if settings.InstanceRole {
		from = instanceRole(config.IAMInstanceRoleKey, region, directTransport())
	}
	return newKeyring(from, transport).mechanism(), nil
}

func (k *Keyring) mechanism() sasl.Mechanism {
	return aws.ManagedStreamingIAM(func(ctx context.Context) (aws.Auth, error) {
		err := k.Ensure(ctx, loginPatience)
		keys := k.current.Load()
		return aws.Auth{AccessKey: keys.AccessKeyID, SecretKey: keys.SecretAccessKey, SessionToken: keys.SessionToken, UserAgent: "odradek"}, err
	})
}
