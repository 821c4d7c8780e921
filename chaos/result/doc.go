// Package result defines the result of a simulation: its verdict, violations and statistics. The
// packages that run, check and count simulations share it, and it imports none of them.
package result

import (
	"fmt"
	"strconv"
	"strings"
)

// nodePrefix is the prefix of every broker's name. No other machine's name has it.
const nodePrefix = "node-"

// NodeName returns a broker's name in logs, histories and violations. Nodes are numbered from 1.
func NodeName(number int) string { return fmt.Sprint(nodePrefix, number) }

// NodeNumber is the inverse of NodeName. It returns 0 for the name of another machine.
func NodeNumber(name string) int {
	number, _ := strconv.Atoi(strings.TrimPrefix(name, nodePrefix))
	return number
}

// IsNode reports whether a machine name belongs to a broker.
func IsNode(name string) bool { return strings.HasPrefix(name, nodePrefix) }
