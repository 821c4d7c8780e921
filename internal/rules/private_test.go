package rules

import (
	"go/ast"
	"go/constant"
	"go/token"
	"go/types"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

// privateNumber returns the value of a declaration if it is a tag, an API key, a record type or a
// resource type outside the range that Kafka uses.
func privateNumber(spec *ast.ValueSpec) (n int64, ok bool) {
	name, typeName := strings.ToLower(spec.Names[0].Name), types.ExprString(spec.Type)
	isTag, isKey, isType := strings.HasSuffix(name, "tag"), typeName == "int16" && strings.Contains(name, "key"), typeName == "int8"
	if len(spec.Values) != 1 || !isTag && !isKey && !isType {
		return 0, false
	}
	result, err := types.Eval(token.NewFileSet(), nil, token.NoPos, types.ExprString(spec.Values[0]))
	if err != nil || result.Value == nil || result.Value.Kind() != constant.Int {
		return 0, false
	}
	n, _ = constant.Int64Val(result.Value)
	return n, n >= 1000 || isKey && n < 0 || isType && n >= 64
}

func TestPrivateNumbersAreListed(t *testing.T) {
	const page = "broker/protocol/private/doc.go"
	text, err := os.ReadFile("../../" + page)
	if err != nil {
		t.Fatal(err)
	}
	listed := map[string]int64{}
	for _, row := range regexp.MustCompile(`(?m)^//\t(\S+) +(\S+), since `).FindAllStringSubmatch(string(text), -1) {
		listed[row[2]], _ = strconv.ParseInt(row[1], 0, 64) // a malformed number matches no constant
	}
	for _, s := range sources(t) {
		if s.isTest || !within(s.pkg, "broker") {
			continue
		}
		for node := range ast.Preorder(s.ast) {
			spec, ok := node.(*ast.ValueSpec)
			if !ok {
				continue
			}
			if n, ok := privateNumber(spec); ok {
				name := s.pkg + "." + spec.Names[0].Name
				if listed[name] != n {
					t.Errorf("%s needs a row for %s with the number %d", page, name, n)
				}
				delete(listed, name)
			}
		}
	}
	for name := range listed {
		t.Errorf("%s lists %s, which the code does not declare", page, name)
	}
}
