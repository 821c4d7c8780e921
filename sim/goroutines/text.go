package goroutines

import (
	"fmt"
	"strings"
)

// String formats the frame with its package's name instead of its import path.
func (f Frame) String() string {
	return fmt.Sprintf("%s (%s:%d)", f.Function[strings.LastIndexByte(f.Function, '/')+1:], f.File, f.Line)
}

// Lines formats all stacks.
func Lines(stacks []Stack) (lines []string) {
	for _, s := range stacks {
		lines = append(lines, s.lines(func(int) bool { return true })...)
	}
	return lines
}

// The limits of a Summary.
const (
	summaryStacks = 5
	summaryFrames = 6 // per stack
)

// Summary formats the first few stacks for a failure message. Of a long stack, it shows the
// innermost frame, and then prefers the program's own frames, the library calls that they make,
// and the outermost frames.
func Summary(stacks []Stack) (lines []string) {
	omitted := 0
	for i, s := range stacks {
		if i >= summaryStacks {
			omitted += len(s.IDs)
			continue
		}
		shown := map[int]bool{0: true}
		for _, wanted := range []func(i int) bool{
			func(i int) bool { return s.Frames[i].Own },
			func(i int) bool { return i+1 < len(s.Frames) && s.Frames[i+1].Own },
		} {
			for i := range s.Frames {
				if len(shown) < summaryFrames && wanted(i) {
					shown[i] = true
				}
			}
		}
		for i := len(s.Frames) - 1; i > 0 && len(shown) < summaryFrames; i-- {
			shown[i] = true
		}
		lines = append(lines, s.lines(func(i int) bool { return shown[i] })...)
	}
	if omitted > 0 {
		lines = append(lines, fmt.Sprintf("other goroutines: %d; --at shows all", omitted))
	}
	return lines
}

// lines formats a stack. An ellipsis replaces frames that are unknown, repeated or not shown.
func (s Stack) lines(shown func(frame int) bool) []string {
	const ellipsis = "  ..."
	lines := []string{fmt.Sprintf("goroutine %d [%s]", s.IDs[0], s.State)}
	if len(s.IDs) > 1 {
		lines[0] = fmt.Sprintf("%d goroutines [%s]", len(s.IDs), s.State)
	}
	if s.Partial && len(s.Frames) > 0 {
		lines = append(lines, ellipsis)
	}
	for i, f := range s.Frames {
		if shown(i) && (i == 0 || f != s.Frames[i-1]) {
			lines = append(lines, "  in "+f.String())
		} else if lines[len(lines)-1] != ellipsis {
			lines = append(lines, ellipsis)
		}
	}
	if len(s.Frames) == 0 {
		lines = append(lines, "  at an unknown position")
	} else if s.Truncated && lines[len(lines)-1] != ellipsis {
		lines = append(lines, ellipsis)
	}
	if s.CreatedBy != nil {
		lines = append(lines, "  created by "+s.CreatedBy.String())
	}
	return lines
}
