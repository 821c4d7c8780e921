package metadata

import (
	"bytes"
	"encoding/json"
	"strconv"
)

// Applications open new connections at any time, and a Java client exits if a login fails. A rolling
// change of passwords therefore needs a time in which both work. SCRAM reveals the salt before the client
// proves its password, so that is possible only if the new credential keeps the old one's salt and
// iterations. `odradek user rotate` does that, while every other change takes effect immediately.

// resourceFormerCredential is the config resource type that stores FormerCredentials, with one resource
// per user and one key per mechanism. Older releases preserve it like any other config.
const resourceFormerCredential int8 = 69

// FormerCredential is the credential of a rotated password.
type FormerCredential struct {
	ScramCredential
	ExpiresMs int64
}

// SharesSalt reports whether one SCRAM exchange can verify both credentials.
func (c *ScramCredential) SharesSalt(other *ScramCredential) bool {
	return c != nil && other != nil && c.Iterations == other.Iterations && bytes.Equal(c.Salt, other.Salt)
}

// FormerCredential returns the credential that a user had before its last change, if that was a rotation.
// It may have expired.
func (i *Image) FormerCredential(user ScramUser) (former FormerCredential, ok bool) {
	at := FormerCredentialRecord(user, nil)
	text := i.Config(at.Resource)[at.Key]
	return former, text != "" && json.Unmarshal([]byte(text), &former) == nil
}

// FormerCredentialRecord returns the record that stores a user's former credential, or removes it if
// former is nil.
func FormerCredentialRecord(user ScramUser, former *FormerCredential) *ConfigRecord {
	record := &ConfigRecord{Resource: ConfigResource{Type: resourceFormerCredential, Name: user.Name}, Key: strconv.Itoa(int(user.Mechanism)), Remove: former == nil}
	if former != nil {
		text, _ := json.Marshal(former) // It has only bytes and numbers.
		record.Value = string(text)
	}
	return record
}
