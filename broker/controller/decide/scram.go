package decide

import (
	"bytes"
	"cmp"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/metadata"
	"odradek/broker/protocol/restored"
	"odradek/broker/sasl"
)

// Kafka's bounds on the iteration count, for both mechanisms. Fewer iterations are too weak, and
// more let a single login keep a broker busy.
const (
	scramIterationsMin = 4096
	scramIterationsMax = 16384
)

// AlterUserSCRAMCredentials sets and removes credentials, for each user independently. A user that
// appears twice in the request is not changed.
func (p *Plan) AlterUserSCRAMCredentials(req *kmsg.AlterUserSCRAMCredentialsRequest) *kmsg.AlterUserSCRAMCredentialsResponse {
	resp := req.ResponseKind().(*kmsg.AlterUserSCRAMCredentialsResponse)
	decided := map[string]*failure{}
	// As in Kafka, only a user's first change is validated, and its error takes precedence.
	record := func(name string, f *failure) {
		if earlier, repeated := decided[name]; repeated {
			f = cmp.Or(earlier, failf(kerr.DuplicateResource, "A user credential cannot be altered twice in the same request"))
		}
		decided[name] = f
	}
	for _, each := range req.Deletions {
		record(each.Name, p.checkDeletion(&each))
	}
	for _, each := range req.Upsertions {
		record(each.Name, checkUpsertion(&each))
	}
	for _, name := range slices.Sorted(maps.Keys(decided)) {
		result := kmsg.NewAlterUserSCRAMCredentialsResponseResult()
		result.User = name
		result.ErrorCode, result.ErrorMessage = decided[name].wire()
		resp.Results = append(resp.Results, result)
	}
	deleted := map[string]bool{} // by principal
	for _, each := range req.Deletions {
		if decided[each.Name] == nil {
			p.setCredential(metadata.ScramUser{Name: each.Name, Mechanism: each.Mechanism}, nil)
			deleted["User:"+each.Name] = !p.Image().HasUser(each.Name)
		}
	}
	p.dropTokensOf(deleted)
	for _, each := range req.Upsertions {
		if decided[each.Name] == nil {
			p.setCredential(metadata.ScramUser{Name: each.Name, Mechanism: each.Mechanism}, new(credentialOf(&each)))
		}
	}
	return resp
}

// setCredential replaces a user's credential, or removes it if next is nil. In a rotation, the old one
// stays valid for a while (see metadata.FormerCredential).
func (p *Plan) setCredential(user metadata.ScramUser, next *metadata.ScramCredential) {
	old := p.Image().Credential(user)
	_, hasFormer := p.Image().FormerCredential(user)
	switch rotates := old.SharesSalt(next); {
	case rotates && !bytes.Equal(old.StoredKey, next.StoredKey):
		p.add(metadata.FormerCredentialRecord(user, &metadata.FormerCredential{ScramCredential: *old, ExpiresMs: p.settings.Now.Add(sasl.PasswordGrace).UnixMilli()}))
	case !rotates && hasFormer:
		p.add(metadata.FormerCredentialRecord(user, nil))
	}
	if next == nil {
		p.add(&metadata.ScramRecord{User: user, Remove: true})
	} else {
		p.add(&metadata.ScramRecord{User: user, Credential: *next})
	}
}

// dropTokensOf removes the delegation tokens with which deleted users could still log in.
func (p *Plan) dropTokensOf(deleted map[string]bool) {
	if len(deleted) == 0 {
		return
	}
	for _, t := range p.Image().Tokens() {
		if deleted[t.Owner] {
			p.add(t.Record(true))
		}
	}
}

// AddFirstUsers adds the initial SCRAM users to a new cluster, and does nothing if the cluster
// already has an ID. The users are written in the same batch as the cluster ID, so the cluster
// never exists without them.
func (p *Plan) AddFirstUsers(users map[metadata.ScramUser]metadata.ScramCredential) {
	if p.Image().ClusterID != "" {
		return
	}
	for _, user := range slices.SortedFunc(maps.Keys(users), metadata.CompareScramUsers) {
		p.add(&metadata.ScramRecord{User: user, Credential: users[user]})
	}
}

func checkScramUser(name string, mechanism int8) *failure {
	switch {
	case name == "":
		return failf(kerr.UnacceptableCredential, "Username must not be empty")
	case !slices.Contains(metadata.ScramMechanisms, mechanism):
		return failf(kerr.UnsupportedSaslMechanism, "Unknown SCRAM mechanism")
	}
	return nil
}

func (p *Plan) checkDeletion(want *kmsg.AlterUserSCRAMCredentialsRequestDeletion) *failure {
	if f := checkScramUser(want.Name, want.Mechanism); f != nil {
		return f
	}
	if p.Image().Credential(metadata.ScramUser{Name: want.Name, Mechanism: want.Mechanism}) == nil {
		return failf(kerr.ResourceNotFound, "Attempt to delete a user credential that does not exist")
	}
	return nil
}

func checkUpsertion(want *kmsg.AlterUserSCRAMCredentialsRequestUpsertion) *failure {
	if f := checkScramUser(want.Name, want.Mechanism); f != nil {
		return f
	}
	switch keys, err := restored.KeysOf(want); {
	case err != nil:
		return failf(kerr.InvalidRequest, "%s", err.Error())
	case max(len(want.Name), len(want.Salt)) > textMax:
		return failf(kerr.UnacceptableCredential, "Username or salt is longer than %d bytes", textMax)
	case want.Iterations < scramIterationsMin:
		return failf(kerr.UnacceptableCredential, "Too few iterations")
	case want.Iterations > scramIterationsMax:
		return failf(kerr.UnacceptableCredential, "Too many iterations")
	case keys != nil:
		return checkRestoredKeys(want, keys)
	case len(want.SaltedPassword) == 0:
		return failf(kerr.UnknownServerError, "The salted password is empty") // Kafka's error code
	}
	return nil
}

// credentialOf derives the stored credential of a valid upsertion from its salted password, or from
// its restored keys.
func credentialOf(want *kmsg.AlterUserSCRAMCredentialsRequestUpsertion) metadata.ScramCredential {
	if keys, _ := restored.KeysOf(want); keys != nil {
		return metadata.ScramCredential{Salt: want.Salt, StoredKey: keys.StoredKey, ServerKey: keys.ServerKey, Iterations: want.Iterations}
	}
	hash := sasl.SHA256
	if want.Mechanism == metadata.ScramSHA512 {
		hash = sasl.SHA512
	}
	return metadata.ScramCredential(hash.Credential(want.SaltedPassword, want.Salt, want.Iterations))
}
