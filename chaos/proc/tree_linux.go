package proc

import (
	"bytes"
	"fmt"
	"os"
	"strconv"
	"syscall"
)

// ownGroup returns the attributes of a process that leads a new session and process group. Its
// descendants cannot join a group outside the session, such as that of this process.
func ownGroup() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setsid: true} }

func signalGroup(group int, s syscall.Signal) {
	_ = syscall.Kill(-group, s) // fails if the group's last process has just exited
}

// processTable lists the system's processes, except those that have exited.
func processTable() ([]processEntry, error) {
	entries, err := os.ReadDir("/proc")
	if err != nil {
		return nil, err
	}
	var table []processEntry
	for _, entry := range entries {
		pid, err := strconv.Atoi(entry.Name())
		if err != nil {
			continue
		}
		stat, err := os.ReadFile("/proc/" + entry.Name() + "/stat")
		if err != nil {
			continue // the process has exited
		}
		// pid (comm) state ppid pgrp … (proc_pid_stat(5)). comm may contain spaces and parentheses.
		p, state := processEntry{pid: pid}, ""
		_, err = fmt.Sscan(string(stat[bytes.LastIndexByte(stat, ')')+1:]), &state, &p.parent, &p.group)
		if err == nil && state != "Z" && state != "X" && p.group > 1 {
			table = append(table, p)
		}
	}
	return table, nil
}
