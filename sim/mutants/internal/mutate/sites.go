package mutate

import (
	"fmt"
	"go/ast"
	"go/token"
	"go/types"
	"slices"
)

// A site holds the mutants that one operator makes at one place. Only Swap makes more than one.
type site []Mutant

// finder collects the sites of a file.
type finder struct {
	*file
	info    *types.Info
	skipped map[ast.Node]bool // subtrees that are not mutated
	sites   []site
}

// findSites returns the sites in a package's functions, in source order.
func findSites(p *Package) (sites []site) {
	for _, file := range p.files {
		if hasAssertions(file.name) {
			continue
		}
		f := &finder{file: file, info: p.info, skipped: map[ast.Node]bool{}}
		for _, declaration := range file.ast.Decls {
			if function, ok := declaration.(*ast.FuncDecl); ok && function.Body != nil {
				ast.PreorderStack(function.Body, []ast.Node{function}, f.visit)
			}
		}
		sites = append(sites, f.sites...)
	}
	return sites
}

func (f *finder) visit(node ast.Node, stack []ast.Node) bool {
	if f.skipped[node] {
		return false
	}
	switch n := node.(type) {
	case ast.Stmt:
		if f.pkg.isInstrumentation(n) {
			return false
		}
		if s, ok := n.(*ast.IfStmt); ok && (f.pkg.testsInstrumentation(s) || s.Else == nil && f.pkg.onlyInstrumentation(s.Body.List)) {
			f.skipped[s.Cond], f.skipped[s.Body] = true, true
		}
		f.drop(n, stack[len(stack)-1])
	case ast.Expr:
		condition := isCondition(stack)
		if f.info.Types[n].Value != nil || condition && f.pkg.guardsInstrumentation(n) {
			return false
		}
		if c, ok := n.(*ast.CallExpr); ok {
			f.skipMessageArguments(c)
		}
		f.negate(n, condition)
		f.shiftBoundary(n)
		f.swap(n, stack[len(stack)-1])
	}
	return true
}

// skipMessageArguments skips the arguments of a parameter `...any`, which only appear in messages.
func (f *finder) skipMessageArguments(c *ast.CallExpr) {
	signature, ok := f.info.TypeOf(c.Fun).(*types.Signature)
	if !ok || !signature.Variadic() {
		return
	}
	last := signature.Params().Len() - 1
	if types.Identical(signature.Params().At(last).Type(), types.NewSlice(types.Universe.Lookup("any").Type())) {
		for _, argument := range c.Args[min(last, len(c.Args)):] {
			f.skipped[argument] = true
		}
	}
}

// mutant returns a mutant for the next site. It replaces node, and at is the position in its ID.
func (f *finder) mutant(operator Operator, node ast.Node, at token.Pos, replacement string, s schema) Mutant {
	return Mutant{
		ID:       fmt.Sprintf("%s:%s", f.pkg.loader.positions.PositionFor(at, false), operator),
		Operator: operator, Old: f.source(node), New: replacement,
		file: f.file, start: f.offset(node.Pos()), order: len(f.sites) + 1, schema: s,
	}
}

func (f *finder) add(variants ...Mutant) {
	if len(variants) > 0 {
		f.sites = append(f.sites, variants)
	}
}

// isCondition reports whether an expression with these ancestors decides a branch, or is an operand
// of && or ||.
func isCondition(stack []ast.Node) bool {
	switch parent := stack[len(stack)-1].(type) {
	case *ast.IfStmt, *ast.ForStmt:
		return true // their only expression is the condition
	case *ast.BinaryExpr:
		return parent.Op == token.LAND || parent.Op == token.LOR
	case *ast.ParenExpr:
		return isCondition(stack[:len(stack)-1])
	case *ast.CaseClause:
		s, ok := stack[len(stack)-3].(*ast.SwitchStmt)
		return ok && s.Tag == nil
	}
	return false
}

// negations maps each comparison to its opposite.
var negations = map[token.Token]token.Token{
	token.EQL: token.NEQ, token.NEQ: token.EQL, token.LSS: token.GEQ, token.GEQ: token.LSS, token.GTR: token.LEQ, token.LEQ: token.GTR,
}

func (f *finder) negate(expression ast.Expr, condition bool) {
	s := schema{before: call("Negate"), after: ")"}
	switch e := expression.(type) {
	case *ast.BinaryExpr: // && and || are not negated, but their operands are
		if opposite, ok := negations[e.Op]; ok {
			f.add(f.mutant(Negate, e, e.OpPos, f.withOperator(e, opposite), s))
		}
	case *ast.ParenExpr: // its content is negated
	case *ast.UnaryExpr:
		if e.Op == token.NOT {
			f.add(f.mutant(Negate, e, e.Pos(), f.source(e.X), s))
		}
	default:
		if condition {
			f.add(f.mutant(Negate, e, e.Pos(), "!"+f.source(e), s))
		}
	}
}

func (f *finder) withOperator(e *ast.BinaryExpr, operator token.Token) string {
	return fmt.Sprintf("%s %s %s", f.source(e.X), operator, f.source(e.Y))
}

// boundaries maps each comparison operator to the one that differs only for equal operands, such as
// < to <=. When the mutant is enabled, the helper Compare returns tie instead of 0 for equal
// operands, which makes the original operator behave like the shifted one.
var boundaries = map[token.Token]struct {
	shifted token.Token
	tie     int
}{
	token.LSS: {token.LEQ, -1}, token.LEQ: {token.LSS, 1}, token.GTR: {token.GEQ, 1}, token.GEQ: {token.GTR, -1},
}

func (f *finder) shiftBoundary(expression ast.Expr) {
	e, ok := expression.(*ast.BinaryExpr)
	if !ok || !isInteger(f.info.TypeOf(e.X)) {
		return
	}
	if b, ok := boundaries[e.Op]; ok {
		s := schema{before: call("Compare"), after: fmt.Sprintf(", %d) %s 0", b.tie, e.Op)}
		s.comma.offset, s.comma.length = f.offset(e.OpPos), len(e.Op.String())
		f.add(f.mutant(Boundary, e, e.OpPos, f.withOperator(e, b.shifted), s))
	}
	if undo, ok := map[token.Token]string{token.ADD: "-1", token.SUB: "1"}[e.Op]; ok && f.source(e.Y) == "1" {
		f.add(f.mutant(Boundary, e, e.OpPos, f.source(e.X), schema{before: call("Shift"), after: ", " + undo + ")"}))
	}
}

func (f *finder) drop(statement ast.Stmt, parent ast.Node) {
	var block []ast.Stmt
	switch p := parent.(type) {
	case *ast.BlockStmt:
		block = p.List
	case *ast.CaseClause:
		block = p.Body
	case *ast.CommClause:
		block = p.Body
	}
	if !isSimple(statement) || !slices.Contains(block, statement) {
		return
	}
	differs := "true"
	switch s := statement.(type) {
	case *ast.DeclStmt:
		return
	case *ast.AssignStmt:
		if s.Tok == token.DEFINE {
			return
		}
		if f.isComparable(s) {
			differs = fmt.Sprintf("%s != (%s)", f.source(s.Lhs[0]), f.source(s.Rhs[0]))
		}
	}
	f.add(f.mutant(Drop, statement, statement.Pos(), "", schema{before: "if !" + call("On") + differs + ") { ", after: " }"}))
}

// isComparable reports whether the two sides of an assignment can be compared without side effects,
// to detect whether the assignment changes anything. Indexed targets do not qualify, because a map
// element may be absent.
func (f *finder) isComparable(s *ast.AssignStmt) bool {
	if s.Tok != token.ASSIGN || len(s.Lhs) != 1 || !f.isPure(s.Lhs[0]) || !f.isPure(s.Rhs[0]) {
		return false
	}
	target := f.info.TypeOf(s.Lhs[0])
	if _, indexed := s.Lhs[0].(*ast.IndexExpr); indexed || target == nil {
		return false
	}
	_, pointer := target.Underlying().(*types.Pointer)
	return pointer || isInteger(target) || types.Identical(target, types.Typ[types.Bool]) || f.info.Types[s.Rhs[0]].IsNil()
}

// isPure reports whether an expression can be evaluated twice, with the same result and no effect.
func (f *finder) isPure(e ast.Expr) bool {
	for node := range ast.Preorder(e) {
		switch n := node.(type) {
		case *ast.CallExpr:
			function := f.info.Types[n.Fun]
			if !function.IsType() && !(function.IsBuiltin() && slices.Contains([]string{"len", "cap", "min", "max"}, f.source(n.Fun))) {
				return false
			}
		case *ast.UnaryExpr:
			if n.Op == token.ARROW || n.Op == token.AND {
				return false
			}
		}
	}
	return true
}

func (f *finder) swap(e ast.Expr, parent ast.Node) {
	if !isOperand(e, parent) || !isInteger(f.info.TypeOf(e)) {
		return
	}
	var others []string
	switch e := e.(type) {
	case *ast.Ident:
		others = f.otherVariables(e)
	case *ast.SelectorExpr:
		others = f.otherFields(e)
	}
	var variants []Mutant
	for _, other := range others {
		variants = append(variants, f.mutant(Swap, e, e.Pos(), other, schema{before: call("Swap"), after: ", " + other + ")"}))
	}
	f.add(variants...)
}

// isOperand reports whether the parent node only reads the value of e.
func isOperand(e ast.Expr, parent ast.Node) bool {
	switch p := parent.(type) {
	case *ast.BinaryExpr, *ast.CallExpr, *ast.ReturnStmt, *ast.IndexExpr, *ast.SliceExpr, *ast.CompositeLit:
		return true
	case *ast.AssignStmt:
		return slices.Contains(p.Rhs, e)
	case *ast.KeyValueExpr:
		return p.Value == e
	}
	return false
}

// otherVariables returns the other local variables in scope that have a variable's type.
func (f *finder) otherVariables(e *ast.Ident) (names []string) {
	original, ok := f.info.Uses[e].(*types.Var)
	if !ok {
		return nil
	}
	global := f.pkg.types.Scope()
	innermost := global.Innermost(e.Pos())
	for scope := innermost; scope != nil && scope != global; scope = scope.Parent() {
		for _, name := range scope.Names() {
			owner, object := innermost.LookupParent(name, e.Pos())
			if other, ok := object.(*types.Var); ok && owner == scope && other != original && types.Identical(other.Type(), original.Type()) {
				names = append(names, name)
			}
		}
	}
	return names
}

// otherFields returns the selectors of the struct's other fields that have a field's type.
func (f *finder) otherFields(e *ast.SelectorExpr) (selectors []string) {
	selection := f.info.Selections[e]
	if selection == nil || !f.isPure(e.X) {
		return nil
	}
	owner := selection.Recv().Underlying()
	if pointer, ok := owner.(*types.Pointer); ok {
		owner = pointer.Elem().Underlying()
	}
	fields, ok := owner.(*types.Struct)
	if !ok {
		return nil
	}
	for other := range fields.Fields() {
		visible := other.Exported() || other.Pkg() == f.pkg.types
		if visible && other.Name() != e.Sel.Name && types.Identical(other.Type(), selection.Type()) {
			selectors = append(selectors, f.source(e.X)+"."+other.Name())
		}
	}
	return selectors
}

func isInteger(t types.Type) bool {
	if t == nil {
		return false
	}
	basic, ok := t.Underlying().(*types.Basic)
	return ok && basic.Info()&types.IsInteger != 0
}
