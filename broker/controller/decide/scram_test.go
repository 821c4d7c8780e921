package decide

import (
	"encoding/base64"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/metadata"
)

// The test uses the SCRAM-SHA-256 example from RFC 7677.
func TestScramCredentialMatchesRFCExample(t *testing.T) {
	decode := func(text string) []byte {
		b, err := base64.StdEncoding.DecodeString(text)
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	w := newWorld()
	req := kmsg.NewPtrAlterUserSCRAMCredentialsRequest()
	u := kmsg.NewAlterUserSCRAMCredentialsRequestUpsertion()
	u.Name, u.Mechanism, u.Iterations, u.Salt = "user", metadata.ScramSHA256, 4096, decode("W22ZaJ0SNY7soEsUEjb6gQ==")
	u.SaltedPassword = decode("xKSVEDI6tPlSysH6mUQZOeeOp01r6B3fcJbodRPcYV0=") // PBKDF2 of "pencil"
	req.Upsertions = append(req.Upsertions, u)
	w.decide(t, func(p *Plan) {
		if r := p.AlterUserSCRAMCredentials(req); r.Results[0].ErrorCode != 0 {
			t.Fatalf("AlterUserSCRAMCredentials = %+v, want success", r)
		}
	})
	got := w.image.Credential(metadata.ScramUser{Name: "user", Mechanism: metadata.ScramSHA256})
	stored, server := "WG5d8oPm3OtcPnkdi4Uo7BkeZkBFzpcXkuLmtbsT4qY=", "wfPLwcE6nTWhTAmQ7tl2KeoiWGPlZqQxSrmfPwDl2dU="
	if text := base64.StdEncoding.EncodeToString(got.StoredKey); text != stored {
		t.Errorf("stored key %s, want %s", text, stored)
	}
	if text := base64.StdEncoding.EncodeToString(got.ServerKey); text != server {
		t.Errorf("server key %s, want %s", text, server)
	}
}

func TestFirstScramChangeOfUserDeterminesError(t *testing.T) {
	for want, mechanisms := range map[*kerr.Error][]int8{
		kerr.UnsupportedSaslMechanism: {0, metadata.ScramSHA256},
		kerr.DuplicateResource:        {metadata.ScramSHA256, 0},
	} {
		req := kmsg.NewPtrAlterUserSCRAMCredentialsRequest()
		for _, mechanism := range mechanisms {
			req.Upsertions = append(req.Upsertions, kmsg.AlterUserSCRAMCredentialsRequestUpsertion{
				Name: "user", Mechanism: mechanism, Iterations: 4096, Salt: []byte("salt"), SaltedPassword: []byte("password"),
			})
		}
		newWorld().decide(t, func(p *Plan) {
			if got := p.AlterUserSCRAMCredentials(req).Results; len(got) != 1 || got[0].ErrorCode != want.Code {
				t.Errorf("mechanisms %v: got %+v, want %s", mechanisms, got, want.Message)
			}
		})
	}
}
