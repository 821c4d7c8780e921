//go:build !unix

package records

import "io"

// isClosedPipe reports false, because on this system only a write detects a closed pipe.
func isClosedPipe(io.Writer) bool { return false }
