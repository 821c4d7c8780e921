package main

import (
	"runtime"
	"strings"
	"testing"

	"odradek/broker/metadata"
)

func TestVersion(t *testing.T) {
	r := odradek(t, "", "--version")
	if r.code != 0 || !strings.HasPrefix(r.stdout, "odradek version "+nextVersion) || !strings.Contains(r.stdout, "commit ") ||
		!strings.Contains(r.stdout, runtime.Version()+", "+runtime.GOOS+"/"+runtime.GOARCH) {
		t.Errorf("exit code %d and output %q, want 0 and the version, commit and platform", r.code, r.stdout)
	}
	b := buildInfo{version: "1.2.3", commit: "c0ffee", modified: true}
	if got := b.String(); !strings.HasPrefix(got, "1.2.3 (commit c0ffee with changes, go") {
		t.Errorf("got %q, want the prefix %q", got, "1.2.3 (commit c0ffee with changes, go")
	}
}

// Nodes would otherwise accept the processes of a release that is two steps behind.
func TestNodesRegisterWithTheReleaseOfNextVersion(t *testing.T) {
	if release := metadata.CurrentRelease.String(); !strings.HasPrefix(nextVersion, strings.TrimSuffix(release, "0")) {
		t.Errorf("metadata.CurrentRelease is %s, want the release of nextVersion, %s", release, nextVersion)
	}
}

func TestUntaggedBuildsAreDevelopmentVersionsOfTheNextRelease(t *testing.T) {
	for stamp, want := range map[string]string{
		"v0.3.0":                             "0.3.0",
		"(devel)":                            nextVersion + "-dev",
		"v0.0.0-20261229073717-7e226fb6d882": nextVersion + "-dev.20261229073717-7e226fb6d882",
		"v0.3.1-0.20261229073717-7e226fb6d882+dirty": nextVersion + "-dev.20261229073717-7e226fb6d882+dirty",
	} {
		if got := versionOf(stamp); got != want {
			t.Errorf("versionOf(%q) = %q, want %q", stamp, got, want)
		}
	}
}
