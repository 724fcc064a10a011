package packages

import (
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"gopherwood/e2e/internal/lan"
	"gopherwood/internal/platform/test/testenv"
)

const (
	made    = "GOPHERWOOD_PACKAGES" // names the directory with the packages
	release = "GOPHERWOOD_RELEASE"  // asks for TestRelease
)

// notHere is why the tests can't run here.
var notHere error

func TestMain(m *testing.M) {
	code, isInside := 0, false
	if os.Getenv(made) == "" && os.Getenv(release) == "" {
		os.Exit(m.Run())
	}
	code, isInside, notHere = lan.Sandbox()
	if isInside || notHere != nil {
		code = m.Run()
	}
	os.Exit(code)
}

func need(t *testing.T, variable string) {
	t.Helper()
	if os.Getenv(variable) == "" {
		t.Skip("runs with `make packages-test` or `make release-test`")
	}
	if notHere != nil {
		testenv.Missing(t, notHere)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// file returns the one file in the folder that an environment variable names.
func file(t *testing.T, folder, pattern string) string {
	t.Helper()
	found, err := filepath.Glob(filepath.Join(os.Getenv(folder), pattern))
	if err != nil || len(found) != 1 {
		t.Fatalf("%s has %q for %s, not one file: %v", folder, found, pattern, err)
	}
	return found[0]
}

// deb and rpm are the packages for this machine.
func deb(t *testing.T, folder string) string { return file(t, folder, "*_"+runtime.GOARCH+".deb") }

func rpm(t *testing.T, folder string) string {
	return file(t, folder, "*."+map[string]string{"amd64": "x86_64", "arm64": "aarch64"}[runtime.GOARCH]+".rpm")
}
