package state

import (
	"testing"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/common/wire/wiretest"
)

// declaredOps reads the constants of type wire.Op from the source.
func declaredOps(t *testing.T) map[wire.Op]string {
	ops := map[wire.Op]string{}
	for number, name := range wiretest.Constants(t, "../../common/wire", "Op") {
		ops[wire.Op(number)] = name
	}
	return ops
}

func TestEveryOperationHasARow(t *testing.T) {
	ops := declaredOps(t)
	if len(ops) != len(operations) {
		t.Errorf("package wire declares %d operations, and the table has %d rows", len(ops), len(operations))
	}
	for number, name := range ops {
		if op := operations[number]; op.from == 0 || op.role == wire.NoRole || op.apply == nil {
			t.Errorf("wire.%s needs a complete row in ops.go", name)
		}
	}
}

func TestOnlyTheLeaderSendsItsOperations(t *testing.T) {
	for number, name := range declaredOps(t) {
		c := &wire.Command{Op: number, Session: 1, Level: topology.MaxLevel}
		if err := Validate(c); number > wire.OpRegisterServer && (err == nil || err.Error() != errUnsupported(c).Error()) {
			t.Errorf("a client's wire.%s: %v", name, err)
		}
	}
}
