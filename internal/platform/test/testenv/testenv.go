// Package testenv decides what becomes of a test that is long, or whose prerequisites are missing.
package testenv

import (
	"fmt"
	"os"
	"os/exec"
	"testing"
)

// MissingPrefix starts the message about a missing prerequisite. scripts/stages copies such messages into its report.
const MissingPrefix = "missing prerequisite: "

// Missing ends a test that cannot run on this machine. Under CI=true the test fails, because a skip would go unnoticed.
// It is skipped otherwise, and also with -short: make test has to pass on a machine that has only Go. A stage of
// make ci finds the message in its log, and does not pass.
func Missing(t testing.TB, what ...any) {
	t.Helper()
	message := MissingPrefix + fmt.Sprint(what...)
	if os.Getenv("CI") == "true" && !testing.Short() {
		t.Fatal(message)
	} else {
		t.Skip(message)
	}
}

// NeedProgram calls Missing unless the program is in PATH.
func NeedProgram(t testing.TB, name string) {
	t.Helper()
	if _, err := exec.LookPath(name); err != nil {
		Missing(t, name, " is not installed")
	}
}

// Long skips a test under -short, which make test and make ci pass. make qualify runs it.
func Long(t testing.TB) {
	t.Helper()
	if testing.Short() {
		t.Skip("runs without -short, as in make qualify")
	}
}

// Size returns short under -short, and full otherwise.
func Size[T any](short, full T) T {
	if testing.Short() {
		return short
	}
	return full
}
