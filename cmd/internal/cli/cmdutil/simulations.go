package cmdutil

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"time"
)

// AllCores replaces runtime.NumCPU() in the help, so that the text is the same on every machine.
const AllCores = "number of cores"

// ParseSeedRange parses A..B.
func ParseSeedRange(text string) (first, last uint64, err error) {
	low, high, ok := strings.Cut(text, "..")
	if ok {
		if first, err = strconv.ParseUint(low, 10, 64); err == nil {
			last, err = strconv.ParseUint(high, 10, 64)
		}
	}
	if !ok || err != nil || last < first {
		return 0, 0, fmt.Errorf("--seeds must be a range A..B such as 1..200, got %q", text)
	}
	return first, last, nil
}

// ModuleRoot returns the root directory of the Go module that contains the working directory.
func ModuleRoot(ctx context.Context) (string, error) {
	text, err := exec.CommandContext(ctx, "go", "env", "GOMOD").Output()
	if err != nil {
		return "", fmt.Errorf("go env GOMOD: %w (mutants are built from source: the go tool is needed)", err)
	}
	mod := strings.TrimSpace(string(text))
	if mod == "" || mod == os.DevNull {
		return "", errors.New("the working directory is not in a Go module: run the command in odradek's source, or use --root")
	}
	return filepath.Dir(mod), nil
}

// Provenance describes a measurement that is made now, on the source in root.
func Provenance(ctx context.Context, root string) (commit, date, machine string, err error) {
	text, err := exec.CommandContext(ctx, "git", "-C", root, "describe", "--always", "--dirty").Output()
	if err != nil {
		return "", "", "", fmt.Errorf("git describe: %w", err)
	}
	machine = fmt.Sprintf("%d cores, %s", runtime.NumCPU(), runtime.GOOS)
	return strings.TrimSpace(string(text)), time.Now().UTC().Format(time.DateOnly), machine, nil
}
