package packages

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"testing"

	"gopherwood/e2e/internal/ensemble"
	"gopherwood/e2e/internal/lan"
)

const (
	// made names the folder with today's packages.
	made = "GOPHERWOOD_PACKAGES"
	// before names the one with those of the released program.
	before = "GOPHERWOOD_PACKAGES_BEFORE"
	// systemTar names an archive of the smallest Debian that has apt.
	systemTar = "GOPHERWOOD_SYSTEM"
)

// notHere is why the tests can't run here.
var notHere error

func TestMain(m *testing.M) {
	code, isInside := 0, false
	if os.Getenv(made) == "" {
		notHere = fmt.Errorf("needs root and packages: make packages-test")
		os.Exit(m.Run())
	}
	if os.Getenv(before) == "" { // out here, where modules can be fetched
		if err := packReleased(); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
	}
	code, isInside, notHere = lan.Sandbox()
	if isInside || notHere != nil {
		code = m.Run()
	}
	os.Exit(code)
}

// packReleased packs the released program as today's is packed.
func packReleased() error {
	root, err := ensemble.Root()
	if err != nil {
		return err
	}
	program, err := ensemble.Binary(ensemble.FirstRelease)
	if err != nil {
		return err
	}
	folder := filepath.Join(root, ".cache", "packages", "before")
	pack := exec.Command(filepath.Join(root, "packaging", "pack"), folder, runtime.GOARCH)
	pack.Env = append(os.Environ(), "VERSION=0.1.0", "PROGRAM="+program)
	if out, err := pack.CombinedOutput(); err != nil {
		return fmt.Errorf("pack the released program: %w\n%s", err, out)
	}
	return os.Setenv(before, folder)
}

func need(t *testing.T) {
	t.Helper()
	if notHere != nil {
		t.Skip(notHere)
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
