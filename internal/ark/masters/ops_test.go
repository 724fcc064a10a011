package masters

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"strconv"
	"testing"

	"gopherwood/internal/ark/topology"
	"gopherwood/internal/ark/wire"
)

// declaredOps reads the constants of type wire.Op from the source.
func declaredOps(t *testing.T) map[wire.Op]string {
	names, _ := filepath.Glob("../wire/*.go")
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
	ops := map[wire.Op]string{}
	for _, name := range pkg.Scope().Names() {
		if c, ok := pkg.Scope().Lookup(name).(*types.Const); ok && c.Type().String() == "wire.Op" {
			n, _ := strconv.Atoi(c.Val().String())
			ops[wire.Op(n)] = name
		}
	}
	return ops
}

func TestEveryOperationHasARow(t *testing.T) {
	ops := declaredOps(t)
	if len(ops) != len(operations) {
		t.Errorf("package wire declares %d operations, and the table has %d rows", len(ops), len(operations))
	}
	for number, name := range ops {
		if op := operations[number]; op.from == 0 || op.apply == nil || op.level > topology.MaxLevel {
			t.Errorf("wire.%s needs a complete row in ops.go", name)
		}
	}
}

func TestOnlyTheLeaderSendsItsOperations(t *testing.T) {
	for number, name := range declaredOps(t) {
		c := &wire.Command{Op: number, Session: 1, Level: topology.MaxLevel}
		if err := validate(c); number > wire.OpRegisterServer && (err == nil || err.Error() != errUnsupported(c).Error()) {
			t.Errorf("a client's wire.%s: %v", name, err)
		}
	}
}

func TestLeaderWaitsForTheLevelOfAnOperation(t *testing.T) {
	l := &leader{m: &Master{state: newState(t)}}
	for _, c := range []wire.Command{{Op: wire.OpSetWatermarks}, {Op: wire.OpMarkForGC}, {Op: wire.OpRename}} {
		if _, err := l.encode(&c); err == nil {
			t.Errorf("command %d is logged at the initial level", c.Op)
		}
	}
}
