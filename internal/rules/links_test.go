package rules

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

var (
	markdownLink = regexp.MustCompile(`\]\(([^)\s]+)\)`)
	heading      = regexp.MustCompile(`(?m)^#+ (.+)$`)
	makeCommand  = regexp.MustCompile("(?m)(?:^    |`)make ([a-z][a-z0-9-]*)")
	releaseRow   = regexp.MustCompile(`(?m)^\| (\d+\.\d+\.\d+) \| ([0-9a-f]{7,}) \|`)
	makeTarget   = regexp.MustCompile(`(?m)^([a-z][a-z0-9-]*):`)
)

// TestLinksResolve checks that each link to a repository file, and to a heading in it, resolves.
func TestLinksResolve(t *testing.T) {
	for path, text := range pages(t) {
		for _, link := range markdownLink.FindAllStringSubmatch(text, -1) {
			file, anchor, _ := strings.Cut(link[1], "#")
			if strings.Contains(file, "://") {
				continue
			}
			target := path
			if file != "" {
				target = filepath.Join(filepath.Dir(path), file)
			}
			content, err := os.ReadFile(target)
			if info, statErr := os.Stat(target); statErr == nil && info.IsDir() {
				continue
			}
			if err != nil {
				t.Errorf("%s: %s: %v", path, link[1], err)
			} else if anchor != "" && !hasHeading(string(content), anchor) {
				t.Errorf("%s: %s: no such heading", path, link[1])
			}
		}
	}
}

// TestAlertsLinkToProcedures checks that each alert names its own section of docs/alerts.md.
func TestAlertsLinkToProcedures(t *testing.T) {
	rules, err := os.ReadFile("../../deploy/prometheus/alerts.yml")
	if err != nil {
		t.Fatal(err)
	}
	page, alerts := pages(t)["../../docs/alerts.md"], strings.Split(string(rules), "- alert: ")[1:]
	for _, alert := range alerts {
		anchor := strings.ToLower(strings.Fields(alert)[0])
		if !strings.Contains(alert, "runbook: docs/alerts.md#"+anchor+"\n") || !hasHeading(page, anchor) {
			t.Errorf("alert %s needs a section in docs/alerts.md, and the annotation runbook with its link", anchor)
		}
	}
	if sections := strings.Count(page, "\n### "); sections != len(alerts) {
		t.Errorf("docs/alerts.md has %d procedures, want one for each of the %d alerts", sections, len(alerts))
	}
}

// TestMakeTargetsExist checks that each `make TARGET` in the documentation is a Makefile target.
func TestMakeTargetsExist(t *testing.T) {
	included, err := filepath.Glob("../../*/targets.mk")
	if err != nil {
		t.Fatal(err)
	}
	targets := map[string]bool{}
	for _, path := range append(included, "../../Makefile") {
		makefile, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		for _, target := range makeTarget.FindAllStringSubmatch(string(makefile), -1) {
			targets[target[1]] = true
		}
	}
	for path, text := range pages(t) {
		for _, command := range makeCommand.FindAllStringSubmatch(text, -1) {
			if !targets[command[1]] {
				t.Errorf("%s: the Makefile has no target %s", path, command[1])
			}
		}
	}
}

// TestManualNamesReleasesByVersion checks that only the table in CHANGELOG.md has the commits of
// the releases.
func TestManualNamesReleasesByVersion(t *testing.T) {
	all := pages(t)
	releases := releaseRow.FindAllStringSubmatch(all["../../CHANGELOG.md"], -1)
	if len(releases) == 0 {
		t.Fatal("CHANGELOG.md has no table of releases")
	}
	for path, text := range all {
		if !strings.HasPrefix(path, "../../docs/") && path != "../../README.md" {
			continue
		}
		for _, release := range releases {
			if strings.Contains(text, release[2]) {
				t.Errorf("%s names the commit %s, want the version %s", path, release[2], release[1])
			}
		}
	}
}

// TestReadmeListsEveryPage checks that the index is complete.
func TestReadmeListsEveryPage(t *testing.T) {
	all := pages(t)
	for path := range all {
		if name, ok := strings.CutPrefix(path, "../../docs/"); ok && !strings.Contains(all["../../README.md"], "](docs/"+name+")") {
			t.Errorf("README.md has no link to docs/%s", name)
		}
	}
}

// pages returns the contents of the Markdown files that git lists, keyed by path.
func pages(t *testing.T) map[string]string {
	names, err := exec.Command("git", "ls-files", "--cached", "--others", "--exclude-standard", "../../*.md").Output()
	if err != nil {
		t.Skip("not a git checkout:", err)
	}
	all := map[string]string{}
	for _, path := range strings.Fields(string(names)) {
		text, err := os.ReadFile(path)
		if err != nil {
			continue // deleted, but the deletion is not staged yet
		}
		all[path] = string(text)
	}
	return all
}

// hasHeading reports whether text has a heading with the anchor. Anchors follow GitHub's rules:
// lower case, hyphens for spaces, and no other punctuation.
func hasHeading(text, anchor string) bool {
	for _, match := range heading.FindAllStringSubmatch(text, -1) {
		var made strings.Builder
		for _, r := range strings.ToLower(match[1]) {
			switch {
			case r == ' ':
				made.WriteByte('-')
			case r == '-' || r == '_' || r >= '0' && r <= '9' || r >= 'a' && r <= 'z' || r > 127:
				made.WriteRune(r)
			}
		}
		if made.String() == anchor {
			return true
		}
	}
	return false
}
