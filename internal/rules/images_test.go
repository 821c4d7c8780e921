package rules

import (
	"go/token"
	"go/types"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/tools/go/packages"
)

// A node's metadata images are indexed, so these fields of metadata.Image are nil, and these
// functions convert the whole image. They exist for other programs.
var (
	plainImageFields = []string{"Topics", "TopicsByID", "Configs", "Quotas", "Scram", "ACLs"}
	plainImageFuncs  = []string{
		"(*odradek/broker/controller.Controller).Image", "(*odradek/broker/controller.Controller).Subscribe",
		"odradek/broker/metadata.NewImage", "odradek/broker/metadata.DecodeSnapshot",
	}
)

// plainImageUser converts images deliberately: its assertions recompute an image with plain maps, so
// that they share no code with the indexes that they check.
const plainImageUser = "broker/controller/invariants_image.go"

func TestProductCodeUsesIndexedImages(t *testing.T) {
	if testing.Short() {
		t.Skip("type-checks the broker")
	}
	t.Parallel()
	mode := packages.NeedName | packages.NeedTypes | packages.NeedSyntax | packages.NeedTypesInfo
	loaded, err := packages.Load(&packages.Config{Mode: mode, Dir: filepath.Join("..", "..")}, "./broker/...", "./internal/...", "./cmd/internal/...", "./cmd/odradek")
	if err != nil || packages.PrintErrors(loaded) > 0 {
		t.Fatalf("the packages did not load: %v", err)
	}
	for _, pkg := range loaded {
		if pkg.PkgPath == "odradek/broker/metadata" {
			continue
		}
		exempt := func(at token.Pos) bool {
			return strings.HasSuffix(filepath.ToSlash(pkg.Fset.Position(at).Filename), plainImageUser)
		}
		for expr, selection := range pkg.TypesInfo.Selections {
			isImage := strings.TrimPrefix(selection.Recv().String(), "*") == "odradek/broker/metadata.Image"
			if isImage && slices.Contains(plainImageFields, expr.Sel.Name) && !exempt(expr.Pos()) {
				t.Errorf("%s: Image.%s is nil in a node; use the image's methods", pkg.Fset.Position(expr.Pos()), expr.Sel.Name)
			}
		}
		for name, object := range pkg.TypesInfo.Uses {
			if f, ok := object.(*types.Func); ok && slices.Contains(plainImageFuncs, f.FullName()) && !exempt(name.Pos()) {
				t.Errorf("%s: %s returns plain images; use its indexed counterpart", pkg.Fset.Position(name.Pos()), f.FullName())
			}
		}
	}
}
