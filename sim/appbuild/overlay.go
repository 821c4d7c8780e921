package appbuild

import (
	"embed"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"odradek/sim/edits"
)

// overlayFiles are compiled as parts of the standard library. Their suffix hides them from the
// tools that build this module.
//
//go:embed overlay/*.go.txt
var overlayFiles embed.FS

// additions maps paths under GOROOT/src to the overlay files that are added there, or that replace
// the toolchain's file.
var additions = map[string]string{
	"crypto/tls/odradek_wasip1.go": "tls.go.txt",
	"net/odradek_wasip1.go":        "net.go.txt",
	"os/odradek_wasip1.go":         "os.go.txt",
	"os/signal/signal_unix.go":     "signal.go.txt",
	"runtime/odradek_wasip1.go":    "runtime.go.txt",
	"time/zoneinfo_wasip1.go":      "time.go.txt",
}

// renames frees the names of the functions that the additions define. The rest of each file stays
// as it is in the user's toolchain, so the overlay does not depend on one release of Go.
var renames = []edits.Edit{
	{File: "net/net_fake.go", Old: "func socket(", New: "func stockSocket("},
	{File: "net/fd_fake.go", Old: "func (fd *netFD) accept(", New: "func (fd *netFD) stockAccept("},
	{File: "net/lookup_unix.go", Old: "func (r *Resolver) lookupHost(", New: "func (r *Resolver) stockLookupHost("},
	{File: "net/lookup_unix.go", Old: "func (r *Resolver) lookupIP(", New: "func (r *Resolver) stockLookupIP("},
	{File: "net/sockopt_fake.go", Old: "func setReadBuffer(", New: "func stockSetReadBuffer("},
	{File: "net/sockopt_fake.go", Old: "func setWriteBuffer(", New: "func stockSetWriteBuffer("},
	{File: "net/sockopt_fake.go", Old: "func setKeepAlive(", New: "func stockSetKeepAlive("},
	{File: "net/sockopt_fake.go", Old: "func setLinger(", New: "func stockSetLinger("},
	{File: "net/tcpsockopt_stub.go", Old: "func setNoDelay(", New: "func stockSetNoDelay("},
	{File: "net/tcpsockopt_stub.go", Old: "func setKeepAliveIdle(", New: "func stockSetKeepAliveIdle("},
	{File: "net/tcpsockopt_stub.go", Old: "func setKeepAliveInterval(", New: "func stockSetKeepAliveInterval("},
	{File: "net/tcpsockopt_stub.go", Old: "func setKeepAliveCount(", New: "func stockSetKeepAliveCount("},
	{File: "os/sys_bsd.go", Old: "func hostname(", New: "func stockHostname("},
	// The runtime defines this function, so the call is renamed instead. The runtime's version
	// would wait forever for a receiver that the overlay never starts.
	{File: "os/signal/signal.go", Old: "\tsignalWaitUntilIdle()", New: "\twaitForDelivery()"},
}

// preemptionPoints lets a goroutine yield where it reads the clock, sets a deadline or locks a
// mutex. See overlay/runtime.go.txt.
var preemptionPoints = []edits.Edit{
	appendTo("runtime/time.go", "func time_runtimeNow() (sec int64, nsec int32, mono int64) {", " PreemptionPoint();"),
	appendTo("runtime/time.go", "func time_runtimeNano() int64 {", " PreemptionPoint();"),
	appendTo("runtime/netpoll.go", "func poll_runtime_pollSetDeadline(pd *pollDesc, d int64, mode int) {", " PreemptionPoint();"),
	appendTo("sync/mutex.go", "\npackage sync", `; import "runtime"`),
	appendTo("sync/mutex.go", "func (m *Mutex) Lock() {", " runtime.PreemptionPoint();"),
	appendTo("sync/mutex.go", "func (m *Mutex) TryLock() bool {", " runtime.PreemptionPoint();"),
	appendTo("sync/rwmutex.go", "\npackage sync", `; import "runtime"`),
	appendTo("sync/rwmutex.go", "func (rw *RWMutex) RLock() {", " runtime.PreemptionPoint();"),
}

// plaintextPoints bypass the handshake and the record layer. See overlay/tls.go.txt.
var plaintextPoints = []edits.Edit{
	appendTo("crypto/tls/conn.go", "func (c *Conn) handshakeContext(ctx context.Context) (ret error) {", " if c.skipsTLS() { return nil };"),
	appendTo("crypto/tls/conn.go", "func (c *Conn) Read(b []byte) (int, error) {", " if c.skipsTLS() { return c.conn.Read(b) };"),
	appendTo("crypto/tls/conn.go", "func (c *Conn) Write(b []byte) (int, error) {", " if c.skipsTLS() { return c.conn.Write(b) };"),
}

// appendTo adds code to the end of a line, so the line numbers in stacks stay correct.
func appendTo(file, line, code string) edits.Edit {
	return edits.Edit{File: file, Old: line, New: line + code}
}

// writeOverlay writes the overlay for a toolchain to dir, and returns the file for go build
// -overlay.
func writeOverlay(goroot, dir string) (string, error) {
	src := filepath.Join(goroot, "src")
	texts, err := edits.Apply(src, slices.Concat(renames, preemptionPoints, plaintextPoints))
	if err != nil {
		return "", fmt.Errorf("this release of Go is not supported: %w", err)
	}
	for path, name := range additions {
		text, err := overlayFiles.ReadFile("overlay/" + name)
		if err != nil {
			return "", err
		}
		texts[path] = string(text)
	}
	replace := map[string]string{}
	for path, text := range texts {
		name := filepath.Join(dir, "src", path)
		if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
			return "", err
		}
		if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
			return "", err
		}
		replace[filepath.Join(src, path)] = name
	}
	index, err := json.Marshal(struct{ Replace map[string]string }{replace})
	if err != nil {
		return "", err
	}
	name := filepath.Join(dir, "overlay.json")
	return name, os.WriteFile(name, index, 0o644)
}
