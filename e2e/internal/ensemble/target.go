package ensemble

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"

	"gopherwood/internal/platform/test/testenv"
)

// Target says which servers to run.
type Target string

const (
	// Gopherwood is this repository's server, built once per test process.
	Gopherwood Target = "gopherwood"
	// GopherwoodRace is the same built with the race detector.
	GopherwoodRace Target = "gopherwood-race"
	// FirstRelease is the first released server, built from the repository's history.
	FirstRelease Target = "gopherwood-first-release"
	// SecondRelease is 0.2.0, built likewise. It is the last one without history and without Ark's feature levels.
	SecondRelease Target = "gopherwood-second-release"
	// ThirdRelease is 0.3.0, built likewise. It is the last one that keeps Ark's metadata in memory.
	ThirdRelease Target = "gopherwood-third-release"
	// FourthRelease is 0.4.0, built likewise. It is the last one that does not stripe Ark's files over all disks.
	FourthRelease Target = "gopherwood-fourth-release"
	// Released is the latest released server, 0.5.0, built likewise.
	Released Target = "gopherwood-released"
	// ZooKeeper is Apache ZooKeeper from the libraries of the Java suites.
	ZooKeeper Target = "zookeeper"
)

// Root returns the repository's folder: the nearest one up from the working directory that has a go.mod.
func Root() (string, error) {
	dir, err := os.Getwd()
	if err != nil {
		return "", err
	}
	for {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			return dir, nil
		}
		up := filepath.Dir(dir)
		if up == dir {
			return "", errors.New("ensemble: no go.mod above the working directory")
		}
		dir = up
	}
}

// Cache returns the folder that `make` puts the suites' libraries and programs in.
func Cache() (string, error) {
	root, err := Root()
	return filepath.Join(root, ".cache"), err
}

// built remembers one build per flavour; a second caller waits for the first.
var built struct {
	mu     sync.Mutex
	binary map[Target]string
}

// Binary builds cmd/gopherwood once per process and flavour and returns the program's path. GOPHERWOOD_E2E_BINARY names a
// prebuilt binary of this version, GOPHERWOOD_E2E_RELEASED one of Released, and so on (binaryVariables).
func Binary(target Target) (string, error) {
	if path := os.Getenv(binaryVariables[target]); path != "" {
		return path, nil
	}
	built.mu.Lock()
	defer built.mu.Unlock()
	if path, ok := built.binary[target]; ok {
		return path, nil
	}
	root, err := Root()
	if err != nil {
		return "", err
	}
	path := filepath.Join(root, ".cache", "bin", string(target))
	if target.Version() != "" {
		commit, err := target.Commit()
		if err != nil {
			return "", err
		}
		if root, err = releasedSources(root, commit); err != nil {
			return "", err
		}
	}
	args, cgo := []string{"build", "-o", path}, "CGO_ENABLED=0" // as make build does it
	switch target {
	case GopherwoodRace:
		args, cgo = append(args, "-race", "-pgo=off"), "CGO_ENABLED=1"
	case FirstRelease, SecondRelease, ThirdRelease, FourthRelease, Released:
		args = append(args, "-pgo=off", "-gcflags=./...=-l -dwarf=false -c=1") // it need not be fast, but soon there
	}
	cmd := exec.Command("go", append(args, "./cmd/gopherwood")...)
	cmd.Dir, cmd.Env = root, append(os.Environ(), cgo)
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("ensemble: build %s: %w\n%s", target, err, out)
	}
	if built.binary == nil {
		built.binary = make(map[Target]string)
	}
	built.binary[target] = path
	return path, nil
}

// releaseVersions are the versions of the released targets.
var releaseVersions = map[Target]string{
	FirstRelease: "0.1.0", SecondRelease: "0.2.0", ThirdRelease: "0.3.0", FourthRelease: "0.4.0", Released: "0.5.0",
}

// Version is the version of a released target, and empty for any other.
func (t Target) Version() string { return releaseVersions[t] }

// Commit returns the commit of a released target, from the file RELEASES.
func (t Target) Commit() (string, error) {
	root, err := Root()
	if err != nil {
		return "", err
	}
	list, err := os.ReadFile(filepath.Join(root, "RELEASES"))
	if err != nil {
		return "", err
	}
	for line := range strings.Lines(string(list)) {
		if fields := strings.Fields(line); len(fields) == 3 && fields[0] == t.Version() {
			return fields[2], nil
		}
	}
	return "", fmt.Errorf("ensemble: RELEASES does not list %s, version %q", t, t.Version())
}

// binaryVariables name prebuilt binaries. A release never gets this version's, which would make an upgrade test vacuous.
var binaryVariables = map[Target]string{
	Gopherwood:     "GOPHERWOOD_E2E_BINARY",
	GopherwoodRace: "GOPHERWOOD_E2E_BINARY",
	SecondRelease:  "GOPHERWOOD_E2E_SECOND_RELEASE",
	ThirdRelease:   "GOPHERWOOD_E2E_THIRD_RELEASE",
	FourthRelease:  "GOPHERWOOD_E2E_FOURTH_RELEASE",
	Released:       "GOPHERWOOD_E2E_RELEASED",
}

// releasedSources lays the released sources into the cache and returns their folder.
func releasedSources(root, commit string) (string, error) {
	dir := filepath.Join(root, ".cache", "released", commit)
	if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
		return dir, nil
	}
	archive, err := exec.Command("git", "-C", root, "archive", commit).Output()
	if err != nil {
		return "", fmt.Errorf("ensemble: %scommit %s; use a git clone, or run git fetch --unshallow (%w)",
			testenv.MissingPrefix, commit, err)
	}
	// The directory appears only when it is complete, so an interrupted run does not break the next one.
	partial := fmt.Sprintf("%s.%d", dir, os.Getpid())
	defer os.RemoveAll(partial)
	if err := os.MkdirAll(partial, 0o755); err != nil {
		return "", err
	}
	unpack := exec.Command("tar", "-x", "-f", "-", "-C", partial)
	unpack.Stdin = bytes.NewReader(archive)
	if out, err := unpack.CombinedOutput(); err != nil {
		return "", fmt.Errorf("ensemble: unpack commit %s: %w\n%s", commit, err, out)
	}
	if err := syscall.Rename(partial, dir); err != nil && !errors.Is(err, os.ErrExist) { // another process was faster
		return "", err
	}
	return dir, nil
}

// ClassPath returns the class path of the Java suites and of ZooKeeper's server, or an error that says how to get it.
func ClassPath() (string, error) {
	cache, err := Cache()
	if err != nil {
		return "", err
	}
	lib := filepath.Join(cache, "java", "lib")
	if jars, _ := filepath.Glob(filepath.Join(lib, "zookeeper-*.jar")); len(jars) == 0 {
		return "", fmt.Errorf("ensemble: no libraries in %s: run `make e2e-deps`", lib)
	}
	return strings.Join([]string{filepath.Join(cache, "java", "classes"), filepath.Join(lib, "*")}, string(os.PathListSeparator)), nil
}

// VersionClassPath returns the class path of one version of ZooKeeper's server, or an error that says how to get it.
func VersionClassPath(version string) (string, error) {
	cache, err := Cache()
	if err != nil {
		return "", err
	}
	lib := filepath.Join(cache, "migrate", version, "lib")
	if _, err := os.Stat(filepath.Join(lib, "zookeeper-"+version+".jar")); err != nil {
		return "", fmt.Errorf("ensemble: no ZooKeeper %s in %s: run `make migrate-deps`", version, lib)
	}
	return filepath.Join(lib, "*"), nil
}
