package junit

import (
	"encoding/xml"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"odradek/broker/base/testutil"
)

func TestReportIsValidForAnyBytes(t *testing.T) {
	const markup = "]]></failure> & \"é\"\r\n"
	text := markup + "\ufffe\uffff\xed\xa0\x80"
	for b := range 256 {
		text += string([]byte{byte(b)})
	}
	problem, name := &Problem{Message: text, Text: text}, filepath.Join(t.TempDir(), "junit.xml")
	testutil.Must(t, WriteFile(name, text, []Case{{Name: text, Failure: problem, Output: text}, {Error: problem}, {Error: problem}, {}}))
	data, err := os.ReadFile(name)
	testutil.Must(t, err)
	var report struct {
		Suite suite `xml:"testsuite"`
	}
	testutil.Must(t, xml.Unmarshal(data, &report))
	if s := report.Suite; s.Tests != 4 || s.Failures != 1 || s.Errors != 2 || !strings.HasPrefix(s.Cases[0].Failure.Text, markup) {
		t.Errorf("got %s, want 4 tests, 2 errors, and 1 failure that starts with %q", data, markup)
	}
}
