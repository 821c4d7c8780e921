package vectors

import (
	"context"
	"flag"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"testing"
)

const directory = "../../broker/api/testdata/vectors"

var (
	record = flag.String("record", "", "`host:port` of a fresh single-node Kafka cluster whose responses are recorded")
	check  = flag.String("check", "", "`host:port` of a fresh single-node cluster whose responses are compared with the recordings")
)

var only = flag.String("only", "", "record only the scripts whose names match this `regexp`")

var recordACLs = flag.String("record-acls", "", "`host:port` of a fresh single-node Kafka cluster with users and ACLs, whose responses to a guest are recorded")

func dialer(address string) Dialer {
	return func(ctx context.Context) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "tcp", address)
	}
}

func TestRecord(t *testing.T) {
	if *record == "" {
		t.Skip("no -record address")
	}
	write := func(file string, content []byte) error {
		return os.WriteFile(filepath.Join(directory, file), content, 0o644)
	}
	err := Record(t.Context(), dialer(*record), *only, write)
	if err == nil {
		err = RecordKept(t.Context(), dialer(*record), *only, os.DirFS(directory), write)
	}
	if err != nil {
		t.Fatal(err)
	}
}

func TestCheck(t *testing.T) {
	if *check == "" {
		t.Skip("no -check address")
	}
	report, err := Run(t.Context(), dialer(*check), os.DirFS(directory))
	for _, d := range report.Differences {
		t.Error(d)
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("%d responses compared", report.Steps)
}

// TestRecordACLs needs a reference cluster with ACLs and SASL PLAIN, and the users root and
// guest, whose passwords are their names.
func TestRecordACLs(t *testing.T) {
	if *recordACLs == "" {
		t.Skip("no -record-acls address")
	}
	if err := Prepare(t.Context(), guestsOf(*recordACLs).Root); err != nil {
		t.Fatal(err)
	}
	err := guestsOf(*recordACLs).RecordRights(t.Context(), func(file string, content []byte) error {
		if wanted, err := regexp.MatchString(*only, file); !wanted {
			return err
		}
		return os.WriteFile(filepath.Join(directory, file), content, 0o644)
	})
	if err != nil {
		t.Fatal(err)
	}
}

func guestsOf(address string) Guests {
	return Guests{LoggedIn(dialer(address), "root"), LoggedIn(dialer(address), GuestName)}
}
