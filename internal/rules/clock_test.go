package rules

import (
	"go/ast"
	"slices"
	"testing"
)

// stateMachines lists the packages, without their subpackages, and the files that get the time as
// an argument.
var stateMachines = []string{
	"broker/balance", "broker/controller/decide", "broker/group", "broker/metadata", "broker/txn",
	"broker/share/state", "broker/share/window.go", "broker/replica/internal/lifecycle",
	"broker/replica/replication.go", "broker/replica/leader.go", "broker/replica/isr.go",
	"broker/replica/progress.go", "broker/replica/watermark.go",
}

// clockFunctions are the functions of package time that read the clock or wait for it.
var clockFunctions = []string{"Now", "Since", "Until", "Sleep", "After", "AfterFunc", "Tick", "NewTimer", "NewTicker"}

func TestStateMachinesReadNoClock(t *testing.T) {
	all := sources(t)
	for _, machine := range stateMachines {
		found := false
		for _, s := range all {
			if s.isTest || s.pkg != machine && s.path != machine {
				continue
			}
			found = true
			ast.Inspect(s.ast, func(node ast.Node) bool {
				if selector, ok := node.(*ast.SelectorExpr); ok {
					if pkg, ok := selector.X.(*ast.Ident); ok && pkg.Name == "time" && slices.Contains(clockFunctions, selector.Sel.Name) {
						t.Errorf("%s: a state machine uses time.%s; pass the time in", s.fileSet.Position(node.Pos()), selector.Sel.Name)
					}
				}
				return true
			})
		}
		if !found {
			t.Errorf("%s does not exist: update stateMachines", machine)
		}
	}
}
