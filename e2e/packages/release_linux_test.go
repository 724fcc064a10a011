package packages

import (
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"gopherwood/e2e/internal/ensemble"
	"gopherwood/e2e/internal/manual"
)

const module = "git.example.org/you/gopherwood.git"

// publisher is a clone of the sources whose remote is a directory that git and Go take for the module's server.
type publisher struct {
	clone, version string
	env            []string
}

func newPublisher(t *testing.T) *publisher {
	root, err := ensemble.Root()
	must(t, err)
	version, err := os.ReadFile(filepath.Join(root, "VERSION"))
	must(t, err)
	dir := t.TempDir()
	p := &publisher{clone: filepath.Join(dir, "clone"), version: strings.TrimSpace(string(version))}
	p.env = append(os.Environ(), "ROOT="+root, "CLONE="+p.clone, "SERVER="+dir+"/gopherwood.git", "TAG=v"+p.version,
		"FILES="+p.files(), "GIT_CONFIG_COUNT=1", "GIT_CONFIG_KEY_0=url."+dir+"/.insteadOf",
		"GIT_CONFIG_VALUE_0=https://git.example.org/you/", "GIT_ALLOW_PROTOCOL=https:file",
		"GOPRIVATE=git.example.org", "GOSUMDB=off", "MAKEFLAGS=")
	p.run(t, root, `
		git init -q -b main "$CLONE"
		git ls-files -z --cached --others --exclude-standard | tar -c --null --files-from=- | tar -x -C "$CLONE"
		cd "$CLONE"
		sed -i "/^${TAG#v} /d" RELEASES
		git add .
		git -c user.name='A test' -c user.email=test@example.org commit -q --no-gpg-sign --no-verify -m test
		git clone -q --bare . "$SERVER"
		git remote add origin "$SERVER"
		mkdir .cache
		ln -s "$ROOT/.cache/python" .cache`)
	return p
}

func (p *publisher) files() string { return filepath.Join(p.clone, "dist", "v"+p.version) }

func (p *publisher) try(dir, script string) (string, error) {
	cmd := exec.Command("bash", "-e", "-o", "pipefail", "-c", script)
	cmd.Dir, cmd.Env = dir, p.env
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func (p *publisher) run(t *testing.T, dir, script string, prints ...string) {
	t.Helper()
	out, err := p.try(dir, script)
	if err != nil {
		t.Fatalf("%s: %v\n%s", script, err, out)
	}
	for _, text := range prints {
		if !strings.Contains(out, text) {
			t.Errorf("%s does not print %q:\n%s", script, text, out)
		}
	}
}

func (p *publisher) refuse(t *testing.T, script, reason string) {
	t.Helper()
	if out, err := p.try(p.clone, script); err == nil || !strings.Contains(out, reason) {
		t.Errorf("%s: %v, want a refusal with %q:\n%s", script, err, reason, out)
	}
}

// There is no network here, so Python's tools are not installed again, and Go gets other modules from its cache.
const (
	makeRelease = "make -o .cache/python/stamp release ARCHES=" + runtime.GOARCH + " MODULE="
	emptyCache  = `export GOPROXY="file://$(go env GOMODCACHE)/cache/download" GOMODCACHE="$CLONE.modules"
		export GOFLAGS='-modcacherw -trimpath' GOBIN="$PWD"
		`
)

// TestRelease publishes a release as CONTRIBUTING.md says, and uses it from empty directories.
func TestRelease(t *testing.T) {
	need(t, release)
	p := newPublisher(t)
	p.refuse(t, makeRelease, "give the URL")
	p.refuse(t, makeRelease+"git@git.example.org:you/gopherwood.git", "give the URL")
	p.refuse(t, makeRelease+module+"/v2", "major version")
	p.refuse(t, "trap 'git checkout -q .' EXIT; echo >>README.md; "+makeRelease+module, "uncommitted changes")
	p.refuse(t, makeRelease+module+" ARCHES=abacus", "abacus")
	p.run(t, p.clone, `test -z "$(git tag)$(git status --porcelain)" -a ! -e dist`)

	p.run(t, p.clone, makeRelease+"https://"+module, "git push origin v"+p.version)
	p.run(t, p.clone, `
		test "$(git rev-parse "$TAG^")" = "$(git rev-parse main)"
		test -z "$(git status --porcelain)$(git branch --contains "$TAG")"
		git push -q origin "$TAG"`)
	p.refuse(t, makeRelease+"git.example.org/other/gopherwood", "git tag --delete")

	for name, script := range map[string]string{
		"go install": emptyCache + "go install " + module + "/cmd/gopherwood@latest",
		"git clone":  "git clone -q https://" + module + " .",
		"package":    `dpkg-deb --fsys-tarfile "$FILES"/*.deb | tar -x --strip-components=3 ./usr/bin/gopherwood`,
	} {
		t.Run(name, func(t *testing.T) {
			dir, began := t.TempDir(), time.Now()
			p.run(t, dir, script)
			tour(t, dir)
			p.run(t, dir, "./gopherwood version", "gopherwood "+p.version)
			t.Logf("from nothing to the end of the tour: %.1f s", time.Since(began).Seconds())
		})
	}
	t.Run("go get", func(t *testing.T) { p.runCounter(t, module, "") })
	t.Run("replace", func(t *testing.T) {
		p.runCounter(t, "gopherwood", "go mod edit -require gopherwood@v0.0.0 -replace gopherwood="+module+"@main")
	})
	t.Run("checksums", func(t *testing.T) {
		p.run(t, p.files(), `sha256sum --check SHA256SUMS; test $(wc -l <SHA256SUMS) = $(($(ls | wc -l) - 1))`,
			".deb: OK", ".rpm: OK", ".tgz: OK", "any.whl: OK", "manylinux")
	})
	t.Run("charts", func(t *testing.T) {
		for _, chart := range []string{"gopherwood", "ark"} {
			p.run(t, p.files(), "helm template test --kube-version 1.34 "+chart+"-"+p.version+".tgz",
				"gopherwood:"+p.version)
		}
	})
	t.Run("wheel", p.readFromPython)
}

// runCounter runs the program of replica's README, with the given import path.
func (p *publisher) runCounter(t *testing.T, path, setup string) {
	dir := t.TempDir()
	for _, step := range manual.Steps(t, "../replica/README.md", "## A replicated counter") {
		if step.Text != "" {
			source := strings.ReplaceAll(step.Text, `"gopherwood/`, `"`+path+"/")
			must(t, os.WriteFile(filepath.Join(dir, "main.go"), []byte(source), 0o644))
		}
	}
	p.run(t, dir, emptyCache+"go mod init example.org/counter\n"+setup+"\ngo get "+path+"/replica\ngo run .\ngo run .",
		"the total is 42")
}

func (p *publisher) readFromPython(t *testing.T) {
	dir := t.TempDir()
	const python = `PYTHONPATH="$PWD" "$ROOT/.cache/python/bin/python" `
	p.run(t, dir, python+`-m pip install -q --no-index --no-deps --target . "$FILES"/*manylinux*.whl`)
	_, output := shell(t, dir, "exec bin/gopherwood ark dev")
	await(t, output, "serving")
	p.run(t, dir, `echo written by the program | bin/gopherwood ark put - /file
		`+python+`-c 'import fsspec, gopherwood_ark
print(gopherwood_ark.__file__, fsspec.filesystem("ark").cat("/file"))'`, dir, "written by the program")
}
