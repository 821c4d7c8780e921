//go:build e2e

package e2e

import (
	"bufio"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/base/ports"
)

// TestDayTwo runs the maintenance script day-two while clients produce and consume. Every
// acknowledged record must be stored exactly once and in order.
func TestDayTwo(t *testing.T) {
	dir := t.TempDir()
	port := ports.Block(t) + 1 // The nodes also use the port before it.
	command := exec.Command("./day-two", dir)
	command.Env = append(os.Environ(), "ODRADEK="+program, "PORT="+strconv.Itoa(port), "PAUSE=1")
	command.Stderr = os.Stderr
	out, err := command.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := command.Start(); err != nil {
		t.Fatal(err)
	}
	resumeScript := func(name string) {
		if err := os.WriteFile(filepath.Join(dir, name), nil, 0o644); err != nil {
			t.Error(err)
		}
	}
	var l *load
	for lines := bufio.NewScanner(out); lines.Scan(); {
		line := lines.Text()
		t.Log(line)
		switch {
		case line == "ready":
			security, err := openSecurity(filepath.Join(dir, "secrets"))
			if err != nil {
				t.Fatal(err)
			}
			l = startLoad(t, "day-two", append(security.options(), kgo.SeedBrokers(strings.Split(security.Bootstrap(), ",")...), kgo.MetadataMinAge(metadataMinAge)))
			resumeScript(line)
		case line == "settled":
			l.logPauses(t)
			l.finish(t)
			resumeScript(line)
		case strings.HasPrefix(line, "== ") && l != nil:
			l.logPauses(t)
		}
	}
	if err := command.Wait(); err != nil {
		t.Fatalf("day-two: %v", err)
	}
}
