package main

import (
	"cmp"
	"fmt"
	"regexp"
	"runtime"
	"runtime/debug"
	"strings"
)

// nextVersion is the release that this source leads to. The Makefile reads it too.
const nextVersion = "0.9.0"

// The Makefile sets these with linker flags in release builds, because Go's own build information
// depends on how the source was checked out.
var (
	version string // without the leading v
	commit  string
)

// buildInfo identifies the source that this program was built from.
type buildInfo struct {
	version, commit string // empty if unknown
	modified        bool   // the source had uncommitted changes
}

func currentBuild() buildInfo {
	b := buildInfo{version: version, commit: commit}
	info, ok := debug.ReadBuildInfo()
	if !ok || b.commit != "" {
		return b
	}
	b.version = cmp.Or(b.version, versionOf(info.Main.Version))
	for _, setting := range info.Settings {
		switch setting.Key {
		case "vcs.revision":
			b.commit = setting.Value
		case "vcs.modified":
			b.modified = setting.Value == "true"
		}
	}
	return b
}

// versionOf translates Go's version stamp. A tagged commit has the tag's version. Any other is a
// development version of the next release, with the commit's time and hash if they are known.
func versionOf(stamp string) string {
	if timeAndHash := regexp.MustCompile(`\d{14}-[0-9a-f]{12}.*`).FindString(stamp); timeAndHash != "" {
		return nextVersion + "-dev." + timeAndHash
	}
	if tagged, ok := strings.CutPrefix(stamp, "v"); ok {
		return tagged
	}
	return nextVersion + "-dev"
}

// String is what `odradek --version` prints after the program's name.
func (b buildInfo) String() string {
	from := "commit " + cmp.Or(b.commit, "unknown")
	if b.modified {
		from += " with changes"
	}
	return fmt.Sprintf("%s (%s, %s, %s/%s)", cmp.Or(b.version, versionOf("")), from, runtime.Version(), runtime.GOOS, runtime.GOARCH)
}
