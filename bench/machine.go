package bench

import (
	"bytes"
	"os"
	"runtime"
	"strconv"
)

// Machine describes the machine of a run. Fields that the system does not report are zero.
type Machine struct {
	Cores       int     `json:"cores"`
	CPU         string  `json:"cpu,omitempty"` // the model name
	MemoryBytes int64   `json:"memory_bytes,omitempty"`
	System      string  `json:"system"`         // kernel and version, or the operating system
	Load        float64 `json:"load,omitempty"` // the one-minute load average at the start of the run
}

// ThisMachine describes the machine on which it is called.
func ThisMachine() Machine {
	m := Machine{Cores: runtime.NumCPU(), System: runtime.GOOS + "/" + runtime.GOARCH}
	read := func(name string) []byte {
		text, _ := os.ReadFile(name) // a missing file leaves the field empty
		return text
	}
	if release := bytes.TrimSpace(read("/proc/sys/kernel/osrelease")); len(release) > 0 {
		m.System = "Linux " + string(release)
	}
	m.CPU = textField(read("/proc/cpuinfo"), "model name")
	m.MemoryBytes = field(read("/proc/meminfo"), "MemTotal:") * 1024
	load, _, _ := bytes.Cut(read("/proc/loadavg"), []byte(" "))
	m.Load, _ = strconv.ParseFloat(string(load), 64)
	return m
}

// textField returns the value of the line that starts with name and a colon.
func textField(text []byte, name string) string {
	for line := range bytes.Lines(text) {
		if rest, ok := bytes.CutPrefix(line, []byte(name)); ok {
			return string(bytes.Trim(rest, " \t:\n"))
		}
	}
	return ""
}
