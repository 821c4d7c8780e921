package appbuild

import (
	"archive/zip"
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"odradek/broker/base/testutil"
)

// module writes a module with the given files, and returns its directory.
func module(t *testing.T, files map[string]string) string {
	t.Helper()
	if testing.Short() {
		t.Skip("compiles the runtime for wasip1")
	}
	t.Setenv("GOWORK", "off")
	dir := t.TempDir()
	files["go.mod"] = "module example.com/shop\n\ngo 1.27\n"
	for name, text := range files {
		testutil.Must(t, os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o755))
		testutil.Must(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644))
	}
	return dir
}

func TestErrorsNameThePackageAndTheReason(t *testing.T) {
	const importsStore = "package main\nimport _ \"example.com/shop/store\"\nfunc main() {}\n"
	for name, c := range map[string]struct {
		files map[string]string
		want  []string
	}{
		"system call": {
			map[string]string{"main.go": importsStore, "store/store.go": "package store\nimport \"syscall\"\nvar _ = syscall.Mmap\n"},
			[]string{"package example.com/shop/store does not build", "undefined: syscall.Mmap", "//go:build wasip1"},
		},
		"cgo": {
			map[string]string{"main.go": importsStore, "store/store.go": "package store\nimport \"C\"\n"},
			[]string{"package example.com/shop/store does not build", "build constraints exclude all Go files", "has no cgo"},
		},
		"library":     {map[string]string{"shop.go": "package shop\n"}, []string{"not a main package"}},
		"no Go files": {map[string]string{}, []string{"no Go files"}},
	} {
		t.Run(name, func(t *testing.T) {
			err := Build(t.Context(), module(t, c.files), filepath.Join(t.TempDir(), "app.wasm"))
			for _, want := range c.want {
				if err == nil || !strings.Contains(err.Error(), want) {
					t.Errorf("got the error %v, want one with %q", err, want)
				}
			}
		})
	}
}

// publish adds a version of a module with one file to a module proxy in a directory.
func publish(t *testing.T, proxy, path, version, source string) {
	t.Helper()
	dir, goMod := filepath.Join(proxy, path, "@v"), "module "+path+"\n"
	var archive bytes.Buffer
	w := zip.NewWriter(&archive)
	for name, text := range map[string]string{"go.mod": goMod, "store.go": "package store\n" + source} {
		file, err := w.Create(path + "@" + version + "/" + name)
		testutil.Must(t, err)
		_, err = file.Write([]byte(text))
		testutil.Must(t, err)
	}
	testutil.Must(t, errors.Join(w.Close(), os.MkdirAll(dir, 0o755)))
	list, _ := os.ReadFile(filepath.Join(dir, "list")) // it is missing for the first version
	for name, text := range map[string]string{
		"list": string(list) + version + "\n", version + ".info": `{"Version":"` + version + `"}`, version + ".mod": goMod, version + ".zip": archive.String(),
	} {
		testutil.Must(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644))
	}
}

func TestErrorNamesAllBlockingModulesAndHelpfulUpgrades(t *testing.T) {
	const mmap, cgo = "import \"syscall\"\nvar _ = syscall.Mmap\n", "import \"C\"\n"
	dir := module(t, map[string]string{
		"main.go": "package main\nimport (_ \"example.com/ported\"; _ \"example.com/native\"; _ \"example.com/final\")\nfunc main() {}\n",
	})
	tools, err := findToolchain(t.Context(), dir, t.TempDir())
	testutil.Must(t, err)
	proxy := t.TempDir()
	publish(t, proxy, "example.com/ported", "v1.0.0", mmap)
	publish(t, proxy, "example.com/ported", "v1.1.0", "")
	publish(t, proxy, "example.com/native", "v1.0.0", cgo)
	publish(t, proxy, "example.com/native", "v1.1.0", cgo)
	publish(t, proxy, "example.com/final", "v1.0.0", mmap)
	t.Setenv("PATH", filepath.Join(tools.GOROOT, "bin")+string(os.PathListSeparator)+os.Getenv("PATH"))
	for name, value := range map[string]string{
		"GOPROXY": "file://" + filepath.ToSlash(proxy), "GOSUMDB": "off", "GOFLAGS": "-mod=mod -modcacherw", "GOMODCACHE": t.TempDir(), "GOTOOLCHAIN": "local",
	} {
		t.Setenv(name, value)
	}
	goMod := "module example.com/shop\ngo 1.27\nrequire (\nexample.com/ported v1.0.0\nexample.com/native v1.0.0\nexample.com/final v1.0.0\n)\n"
	testutil.Must(t, os.WriteFile(filepath.Join(dir, "go.mod"), []byte(goMod), 0o644))
	err = Build(t.Context(), dir, filepath.Join(t.TempDir(), "app.wasm"))
	if !errors.Is(err, ErrPlatform) || strings.Contains(err.Error(), "//go:build") {
		t.Fatalf("got the error %v, want ErrPlatform without the advice to edit a module", err)
	}
	for _, want := range []string{
		"example.com/ported v1.0.0: a newer version builds: go get example.com/ported@v1.1.0",
		"example.com/native v1.0.0: its latest version, v1.1.0, does not build either",
		"example.com/final v1.0.0: there is no newer version",
	} {
		if !strings.Contains(err.Error(), want) {
			t.Errorf("got the error %v, want one with %q", err, want)
		}
	}
}

// A downloaded toolchain is in the module cache, where go build rejects overlays. The program must
// not depend on where the toolchain or the overlay is, or a seed would give a different run.
func TestToolchainInTheModuleCacheBuildsTheSameProgram(t *testing.T) {
	dir := module(t, map[string]string{"main.go": "package main\nimport \"os/signal\"\nfunc main() { signal.Ignore() }\n"})
	build := func() string {
		name := filepath.Join(t.TempDir(), "app.wasm")
		testutil.Must(t, Build(t.Context(), dir, name))
		wasm, err := os.ReadFile(name)
		testutil.Must(t, err)
		return string(wasm)
	}
	installed := build()
	if !strings.Contains(installed, "os/signal.setAction") || ExpectsTask([]byte(installed)) {
		t.Error("want a program with the overlay's functions and without package app")
	}
	tools, err := findToolchain(t.Context(), dir, t.TempDir())
	testutil.Must(t, err)
	cache := t.TempDir()
	testutil.Must(t, os.Symlink(tools.GOROOT, filepath.Join(cache, "toolchain")))
	t.Setenv("GOMODCACHE", cache)
	t.Setenv("GOROOT", filepath.Join(cache, "toolchain"))
	if build() != installed {
		t.Error("the two builds differ, want identical programs")
	}
}

func TestUnknownStandardLibraryIsRejected(t *testing.T) {
	if _, err := writeOverlay(t.TempDir(), t.TempDir()); err == nil || !strings.Contains(err.Error(), "not supported") {
		t.Errorf("got the error %v, want one that says that the release is not supported", err)
	}
}
