// Package wiretest lists the constants of package wire, so that a test fails when a table lacks a row for a new one.
package wiretest

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"strconv"
	"testing"
)

// Constants reads the constants of a type from the source, by value. dir is that of package wire.
func Constants(t testing.TB, dir, typeName string) map[int]string {
	names, _ := filepath.Glob(filepath.Join(dir, "*.go"))
	fset := token.NewFileSet()
	var files []*ast.File
	for _, name := range names {
		f, err := parser.ParseFile(fset, name, nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		if f.Name.Name == "wire" {
			files = append(files, f)
		}
	}
	pkg, _ := (&types.Config{Error: func(error) {}}).Check("wire", fset, files, nil) // the constants need no imports
	all := map[int]string{}
	for _, name := range pkg.Scope().Names() {
		if c, ok := pkg.Scope().Lookup(name).(*types.Const); ok && c.Type().String() == "wire."+typeName {
			n, _ := strconv.Atoi(c.Val().String())
			all[n] = name
		}
	}
	if len(all) == 0 {
		t.Fatalf("package wire has no constants of type %s", typeName)
	}
	return all
}
