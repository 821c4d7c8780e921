package host_test

import (
	"fmt"
	"go/ast"
	"go/token"
	"go/types"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/tools/go/packages"
)

// exempt is the file that may read the wall clock and start goroutines; see its comment.
const exempt = "watchdog.go"

// rounding lists the packages that may use floating point. They convert a plan's fractions and
// factors to integers, with one multiplication each, or compute only after the run.
var rounding = []string{"odradek/sim", "odradek/chaos/result", "odradek/sim/faults"}

// wallMark ends a line that may read the wall clock, because it only measures a run's duration.
const wallMark = "//wall"

// A seed's hash relies on this rule: in the packages that run a simulation, nothing depends on map
// order, the wall clock, threads, the process's own entropy, or floating-point rounding.
func TestHostHasNoNondeterminism(t *testing.T) {
	loaded, err := packages.Load(&packages.Config{
		Mode: packages.NeedName | packages.NeedFiles | packages.NeedSyntax | packages.NeedTypes | packages.NeedTypesInfo | packages.NeedImports,
	}, "odradek/sim/clock", "odradek/sim/trace", "odradek/sim/netsim", "odradek/sim/disksim", "odradek/sim/host",
		"odradek/sim", "odradek/sim/guest", "odradek/chaos/result", "odradek/sim/check", "odradek/sim/faults")
	if err != nil {
		t.Fatal(err)
	}
	if packages.PrintErrors(loaded) > 0 {
		t.Fatal("the packages don't compile")
	}
	files := 0
	for _, pkg := range loaded {
		for _, file := range pkg.Syntax {
			name := pkg.Fset.Position(file.Pos()).Filename
			if filepath.Base(name) == exempt {
				continue
			}
			files++
			marked := wallLines(pkg.Fset, file)
			for _, found := range chances(pkg.TypesInfo, file) {
				if marked[pkg.Fset.Position(found.at.Pos()).Line] || found.what == floats && slices.Contains(rounding, pkg.PkgPath) {
					continue
				}
				t.Errorf("%s: %s", pkg.Fset.Position(found.at.Pos()), found.what)
			}
		}
	}
	if files < 35 {
		t.Errorf("only %d files were looked at", files)
	}
}

// wallLines are the lines that end with wallMark.
func wallLines(fileSet *token.FileSet, file *ast.File) map[int]bool {
	lines := map[int]bool{}
	for _, group := range file.Comments {
		for _, comment := range group.List {
			if strings.HasPrefix(comment.Text, wallMark) {
				lines[fileSet.Position(comment.Pos()).Line] = true
			}
		}
	}
	return lines
}

// chance is a source of nondeterminism.
type chance struct {
	at   ast.Node
	what string
}

// floats explains why floating point is forbidden.
const floats = "floating point is not the same on every machine"

func chances(info *types.Info, file *ast.File) (found []chance) {
	add := func(at ast.Node, format string, args ...any) {
		found = append(found, chance{at, fmt.Sprintf(format, args...)})
	}
	sorted := map[*ast.Ident]bool{} // functions whose results are sorted at once
	ast.Inspect(file, func(node ast.Node) bool {
		switch n := node.(type) {
		case *ast.CallExpr:
			if calls(info, n, "slices", "Sorted") {
				if inner, ok := n.Args[0].(*ast.CallExpr); ok && calls(info, inner, "maps", "Keys") {
					sorted[inner.Fun.(*ast.SelectorExpr).Sel] = true
				}
			}
		case *ast.RangeStmt:
			if isMap(info.TypeOf(n.X)) {
				add(n, "a map's order is not the seed's")
			}
		case *ast.GoStmt:
			add(n, "a goroutine runs when it likes")
		case *ast.SelectStmt:
			add(n, "a select chooses as it likes")
		case *ast.Ident:
			if function, ok := info.Uses[n].(*types.Func); ok && function.Pkg() != nil && !sorted[n] {
				if why := forbidden(function); why != "" {
					add(n, "%s.%s: %s", function.Pkg().Path(), function.Name(), why)
				}
			}
		case ast.Expr:
			if b, ok := info.TypeOf(n).(*types.Basic); ok && b.Info()&types.IsFloat != 0 {
				add(n, floats)
			}
		}
		return true
	})
	return found
}

// calls reports whether an expression calls a function of a package.
func calls(info *types.Info, call *ast.CallExpr, path, name string) bool {
	selector, ok := call.Fun.(*ast.SelectorExpr)
	if !ok {
		return false
	}
	function, ok := info.Uses[selector.Sel].(*types.Func)
	return ok && function.Pkg() != nil && function.Pkg().Path() == path && function.Name() == name
}

func isMap(t types.Type) bool {
	_, is := t.Underlying().(*types.Map)
	return is
}

// forbidden returns why a standard library function must not be used, or "".
func forbidden(f *types.Func) string {
	method := f.Signature().Recv() != nil
	switch path := f.Pkg().Path(); {
	case path == "maps" && !method && !strings.Contains(" Clone Equal DeleteFunc ", " "+f.Name()+" "):
		return "a map's order is not the seed's"
	case path == "time" && !method && strings.Contains(" Now Since Until After AfterFunc Sleep Tick NewTimer NewTicker ", " "+f.Name()+" "):
		return "the wall clock is not the simulation's"
	case strings.HasPrefix(path, "math/rand") && !method && !strings.HasPrefix(f.Name(), "New"):
		return "the process's generator is not the seed's"
	case path == "crypto/rand", path == "hash/maphash":
		return "the process's entropy is not the seed's"
	}
	return ""
}

// The rule detects each kind of nondeterminism.
func TestNondeterminismRuleFindsViolations(t *testing.T) {
	loaded, err := packages.Load(&packages.Config{
		Mode: packages.NeedName | packages.NeedSyntax | packages.NeedTypes | packages.NeedTypesInfo | packages.NeedImports | packages.NeedFiles,
		Dir:  "testdata/chances",
	}, ".")
	if err != nil || len(loaded) != 1 || packages.PrintErrors(loaded) > 0 {
		t.Fatalf("loading failed with error %v and %d packages, want one package without errors", err, len(loaded))
	}
	var got []string
	for _, found := range chances(loaded[0].TypesInfo, loaded[0].Syntax[0]) {
		got = append(got, found.what)
	}
	for _, want := range []string{"a map's order", "a goroutine", "a select", "floating point", "time.Now", "math/rand/v2.IntN", "maps.Keys", "crypto/rand.Read"} {
		if !strings.Contains(strings.Join(got, "\n"), want) {
			t.Errorf("%q wasn't found in %q", want, got)
		}
	}
}
