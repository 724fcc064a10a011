package packages

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"gopherwood/e2e/internal/ensemble"
)

// TestFromGit publishes the sources on a git server, as CONTRIBUTING.md says, installs the program from there with Go
// and from a clone, each in an empty folder, and follows the quickstart.
func TestFromGit(t *testing.T) {
	need(t)
	root, err := ensemble.Root()
	must(t, err)
	server := filepath.Join(t.TempDir(), "gopherwood")
	env := append(os.Environ(), "SERVER="+server+".git", "VERSION=v0.2.0",
		// Git takes the folder for the server; Go has fetched the other modules before.
		"GIT_CONFIG_COUNT=1", "GIT_CONFIG_KEY_0=url."+server+".insteadOf", "GIT_CONFIG_VALUE_0=https://git.example.org/you/gopherwood",
		"GIT_ALLOW_PROTOCOL=https:file", "GOPRIVATE=git.example.org", "GOSUMDB=off")
	do := func(t *testing.T, folder, script string) {
		t.Helper()
		cmd := exec.Command("bash", "-e", "-o", "pipefail", "-c", script)
		cmd.Dir, cmd.Env = folder, env
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", script, err, out)
		}
	}
	do(t, root, `
		git init -q -b main "$SERVER"
		git ls-files -z --cached --others --exclude-standard | tar -c --null --files-from=- | tar -x -C "$SERVER"
		cd "$SERVER"
		make module-path MODULE=git.example.org/you/gopherwood.git
		git add .
		git -c user.name=test -c user.email=test@example.org commit -q --no-gpg-sign --no-verify -m test
		git tag "$VERSION"`)

	for name, script := range map[string]string{
		"go install": `
			export GOPROXY="file://$(go env GOMODCACHE)/cache/download" GOMODCACHE="$PWD/modules" GOFLAGS=-modcacherw GOBIN="$PWD"
			go install "git.example.org/you/gopherwood.git/cmd/gopherwood@$VERSION"`,
		"git clone": `
			git clone -q https://git.example.org/you/gopherwood.git .`,
	} {
		t.Run(name, func(t *testing.T) {
			folder := t.TempDir()
			began := time.Now()
			do(t, folder, script)
			tour(t, folder)
			t.Logf("from nothing to the end of the tour: %.1f s", time.Since(began).Seconds())
		})
	}
}
