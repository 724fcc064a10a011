package doccheck

import (
	"cmp"
	"go/ast"
	"go/parser"
	"go/token"
	"strconv"
	"strings"
	"testing"
)

// parse returns the Go files that are not tests, and whose names keep accepts.
func (r *repository) parse(t *testing.T, keep func(name string) bool) (files []*ast.File) {
	t.Helper()
	for _, name := range r.files {
		if !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go") || !keep(name) {
			continue
		}
		f, err := parser.ParseFile(token.NewFileSet(), name, r.read(t, name), parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		files = append(files, f)
	}
	return files
}

// stringsIn returns the string literals of files, with concatenations joined. Names in a concatenation are looked up in
// known, and other operands become "…".
func stringsIn(files []*ast.File, known map[string]string) (all []string) {
	joined := make(map[ast.Node]bool)
	for _, f := range files {
		for n := range ast.Preorder(f) {
			sum, isSum := n.(*ast.BinaryExpr)
			if isSum = isSum && sum.Op == token.ADD; isSum {
				joined[sum.X], joined[sum.Y] = true, true
			}
			if _, isLiteral := n.(*ast.BasicLit); (isSum || isLiteral) && !joined[n] {
				all = append(all, evaluate(n, known))
			}
		}
	}
	return all
}

func evaluate(n ast.Node, known map[string]string) string {
	switch n := n.(type) {
	case *ast.BasicLit:
		if s, err := strconv.Unquote(n.Value); err == nil {
			return s
		}
	case *ast.BinaryExpr:
		return evaluate(n.X, known) + evaluate(n.Y, known)
	case *ast.SelectorExpr:
		return evaluate(n.Sel, known)
	case *ast.Ident:
		return cmp.Or(known[n.Name], "…")
	}
	return "…"
}

// constantsIn returns the names that are declared with a literal.
func constantsIn(files []*ast.File) map[string]string {
	constants := make(map[string]string)
	for _, f := range files {
		for n := range ast.Preorder(f) {
			if spec, ok := n.(*ast.ValueSpec); ok && len(spec.Names) == len(spec.Values) {
				for i, name := range spec.Names {
					constants[name.Name] = evaluate(spec.Values[i], nil)
				}
			}
		}
	}
	return constants
}
