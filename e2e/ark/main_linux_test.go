package ark

import (
	"fmt"
	"os"
	"testing"

	"gopherwood/e2e/internal/ensemble"
	"gopherwood/e2e/internal/lan"
)

// noSandbox is why tests can't mount anything.
var noSandbox error

// TestMain runs the tests in a sandbox, so that no server and no mount outlives them.
func TestMain(m *testing.M) {
	if os.Getenv("GOPHERWOOD_E2E") == "" {
		os.Exit(m.Run())
	}
	build("GOPHERWOOD_E2E_SECOND_RELEASE", ensemble.SecondRelease) // out here, where modules can be fetched
	build("GOPHERWOOD_E2E_BINARY", ensemble.Gopherwood)
	code, isInside, err := lan.Sandbox()
	if isInside || err != nil {
		noSandbox = err
		code = m.Run()
	}
	os.Exit(code)
}

func build(variable string, target ensemble.Target) {
	path, err := ensemble.Binary(target)
	if err == nil {
		err = os.Setenv(variable, path)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}
