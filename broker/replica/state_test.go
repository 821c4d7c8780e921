package replica

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// changeFinder finds changes of a partition's guarded fields that are outside a call of update.
type changeFinder struct {
	info    types.Info
	guarded map[types.Object]bool
	// changers maps each function that makes such a change to the calls that lead to it.
	changers map[types.Object]string
}

// guard adds the fields of a struct, and those of the structs that it contains.
func (c *changeFinder) guard(t types.Type) {
	s, ok := t.Underlying().(*types.Struct)
	if !ok {
		return
	}
	for field := range s.Fields() {
		// These two have other rules: see their declarations.
		if field.Name() != "location" && field.Name() != "indexedReplicas" {
			c.guarded[field] = true
			c.guard(field.Type())
		}
	}
}

// examine returns a change that body makes outside update, or "", and whether body locks a partition.
func (c *changeFinder) examine(body ast.Node) (change string, locks bool) {
	var write func(ast.Expr)
	write = func(target ast.Expr) {
		switch e := target.(type) {
		case *ast.IndexExpr:
			write(e.X)
		case *ast.SelectorExpr:
			if local, ok := e.X.(*ast.Ident); ok && c.info.Uses[local] != nil {
				if _, shared := c.info.Uses[local].Type().(*types.Pointer); !shared {
					return
				}
			}
			if c.guarded[c.info.Uses[e.Sel]] {
				change = types.ExprString(e)
			}
		}
	}
	ast.Inspect(body, func(node ast.Node) bool {
		switch n := node.(type) {
		case *ast.AssignStmt:
			for _, target := range n.Lhs {
				write(target)
			}
		case *ast.IncDecStmt:
			write(n.X)
		case *ast.CallExpr:
			if f, ok := n.Fun.(*ast.SelectorExpr); ok {
				if f.Sel.Name == "Handle" {
					write(f.X)
				}
				return !slices.Contains([]string{"update", "updateErr", "tryUpdate", "runAppend", "applyAndUnlock"}, f.Sel.Name)
			}
		case *ast.Ident:
			used := c.info.Uses[n]
			locks = locks || n.Name == "mu" && c.guarded[used]
			if path := c.changers[used]; path != "" {
				change = n.Name + " > " + path
			}
		}
		return true
	})
	return change, locks
}

// A function may change a partition only if its callers run it within update. That rules out
// exported functions, and those that take the lock themselves.
func TestEveryChangeGoesThroughUpdate(t *testing.T) {
	names, _ := filepath.Glob("*.go")
	positions := token.NewFileSet()
	var files []*ast.File
	for _, name := range slices.DeleteFunc(names, func(name string) bool { return strings.HasSuffix(name, "_test.go") }) {
		file, err := parser.ParseFile(positions, name, nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		files = append(files, file)
	}
	c := changeFinder{guarded: map[types.Object]bool{}, changers: map[types.Object]string{}}
	c.info.Defs, c.info.Uses = map[*ast.Ident]types.Object{}, map[*ast.Ident]types.Object{}
	// Imports are not resolved, because only this package's names matter.
	pkg, _ := (&types.Config{Error: func(error) {}}).Check("replica", positions, files, &c.info)
	for _, name := range []string{"Partition", "leaderState", "progress"} {
		c.guard(pkg.Scope().Lookup(name).Type())
	}
	for found := -1; found < len(c.changers); {
		found = len(c.changers)
		for _, file := range files {
			for _, decl := range file.Decls {
				f, ok := decl.(*ast.FuncDecl)
				if !ok || c.changers[c.info.Defs[f.Name]] != "" || slices.Contains([]string{"newPartition", "addPartition", "applyAndUnlock"}, f.Name.Name) {
					continue
				}
				if change, locks := c.examine(f.Body); change != "" {
					if c.changers[c.info.Defs[f.Name]] = change; locks || f.Name.IsExported() {
						t.Errorf("%s: %s changes the partition outside update: %s", positions.Position(f.Pos()), f.Name, change)
					}
				}
			}
		}
	}
	if len(c.changers) == 0 {
		t.Error("found no function that changes a partition")
	}
}

func TestUpdateDoesNotAllocate(t *testing.T) {
	p := newPartition(identity{})
	if n := testing.AllocsPerRun(100, func() { p.update(func() { p.caughtUp = true }) }); n != 0 {
		t.Errorf("update made %v allocations, want none", n)
	}
}
