package ark

import (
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
	// Build out here, where modules can be fetched.
	prebuild("GOPHERWOOD_E2E_BINARY", ensemble.Gopherwood)
	prebuild("GOPHERWOOD_E2E_RELEASED", ensemble.Released)
	if os.Getenv("GOPHERWOOD_E2E_SECONDS") != "" || os.Getenv("GOPHERWOOD_MOUNT") != "" { // the long runs
		prebuild("GOPHERWOOD_E2E_SECOND_RELEASE", ensemble.SecondRelease)
		prebuild("GOPHERWOOD_E2E_THIRD_RELEASE", ensemble.ThirdRelease)
		prebuild("GOPHERWOOD_E2E_FOURTH_RELEASE", ensemble.FourthRelease)
	}
	code, isInside, err := lan.Sandbox()
	if isInside || err != nil {
		noSandbox = err
		code = m.Run()
	}
	os.Exit(code)
}

// prebuild ignores errors, such as a release that a shallow clone lacks: the tests that need the program report them.
func prebuild(variable string, target ensemble.Target) {
	if path, err := ensemble.Binary(target); err == nil {
		_ = os.Setenv(variable, path)
	}
}
