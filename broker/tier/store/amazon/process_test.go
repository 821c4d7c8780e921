//go:build unix

package amazon

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/minio/minio-go/v7/pkg/credentials"

	"odradek/broker/base/testutil"
)

func TestCredentialProcess(t *testing.T) {
	dir := t.TempDir()
	// The access key lists the arguments.
	script := "#!/bin/sh\n[ \"$1\" != fail ] || exit 3\n[ \"$1\" != text ] || echo secret\nIFS=,\n" +
		`echo "{\"Version\": 1, \"AccessKeyId\": \"[$*]\", \"SecretAccessKey\": \"secret\"}"`
	for _, name := range []string{"keys", "get keys"} {
		testutil.Must(t, os.WriteFile(filepath.Join(dir, name), []byte(script), 0o700))
	}
	for _, test := range []struct{ command, credentialsFile, wantKey, wantErr string }{
		{command: `DIR/keys`, wantKey: "[]"},
		{command: `"DIR/get keys"`, wantKey: "[]"},
		{command: `"DIR/get keys"  a "b c" --d='e f' "" g&h`, wantKey: "[a,b c,--d=e f,,g&h]"},
		{command: `DIR/keys a`, credentialsFile: "[tier]\ncredential_process = DIR/keys b", wantKey: "[b]"},
		{command: `DIR/keys a`, credentialsFile: "[tier]\naws_access_key_id = from-tier\naws_secret_access_key = s", wantKey: "from-tier"},
		{command: `DIR/keys "secret`, wantErr: "unclosed quote"},
		{command: `DIR/keys fail secret`, wantErr: "exit status 3"},
		{command: `DIR/keys text`, wantErr: "not a JSON object"},
	} {
		setFile(t, "AWS_CONFIG_FILE", "[profile tier]\r\ncredential_process = "+strings.ReplaceAll(test.command, "DIR", dir)+"\r\n")
		setFile(t, "AWS_SHARED_CREDENTIALS_FILE", strings.ReplaceAll(test.credentialsFile, "DIR", dir))
		got, err := profile(Setting{"tier", "a test"}).retrieve(&credentials.CredContext{Context: t.Context()})
		if got.AccessKeyID != test.wantKey || (err != nil) != (test.wantErr != "") {
			t.Errorf("%s: got key %q and error %v, want %q and %q", test.command, got.AccessKeyID, err, test.wantKey, test.wantErr)
		} else if err != nil && (!strings.Contains(err.Error(), test.wantErr) || strings.Contains(err.Error(), "secret")) {
			t.Errorf("%s: got error %v, want %q without the secret", test.command, err, test.wantErr)
		}
	}
}
