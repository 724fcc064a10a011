package main

import (
	"bytes"
	"errors"
	"go/format"
	"go/parser"
	"go/token"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"gopherwood/internal/platform/test/testenv"
)

// checkout copies the module's files that git knows into a folder of their own and returns its name and what is in them.
// Modules inside it are left out; see TestInnerModules.
func checkout(t *testing.T) (dir string, files map[string][]byte) {
	t.Helper()
	list := exec.Command("git", "ls-files", "-z", "--cached", "--others", "--exclude-standard")
	list.Dir = "../.."
	names, err := list.Output()
	if err != nil {
		testenv.Missing(t, "git and a clone of the repository: ", err)
	}
	all := strings.Split(strings.TrimSuffix(string(names), "\x00"), "\x00")
	var inner []string // folders with modules of their own
	for _, name := range all {
		if dir, file := filepath.Split(name); file == "go.mod" && dir != "" {
			inner = append(inner, dir)
		}
	}
	dir, files = t.TempDir(), make(map[string][]byte)
	for _, name := range all {
		if slices.ContainsFunc(inner, func(dir string) bool { return strings.HasPrefix(name, dir) }) {
			continue
		}
		text, err := os.ReadFile(filepath.Join("../..", name))
		if os.IsNotExist(err) {
			continue // deleted and not committed yet
		}
		if err == nil {
			err = os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o755)
		}
		if err == nil {
			err = os.WriteFile(filepath.Join(dir, name), text, 0o644)
		}
		if err != nil {
			t.Fatal(err)
		}
		files[name] = text
	}
	return dir, files
}

func read(t *testing.T, dir string, names map[string][]byte) map[string][]byte {
	t.Helper()
	files := make(map[string][]byte)
	for name := range names {
		text, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			t.Fatal(err)
		}
		files[name] = text
	}
	return files
}

func TestAnotherPathAndBack(t *testing.T) {
	testenv.Long(t)
	if out, err := exec.Command("go", "mod", "download").CombinedOutput(); err != nil { // the module graph needs what no package does
		t.Fatalf("%v: %s", err, out)
	}
	dir, before := checkout(t)
	from := strings.Fields(string(before["go.mod"]))[1]
	for _, to := range []string{"gopherwood.example.org/gopherwood/gopherwood/v2", "git.example.org/you/gopherwood"} {
		if _, err := rename(dir, to); err != nil {
			t.Fatal(err)
		}
		after := read(t, dir, before)
		if bytes.Equal(after["cmd/gopherwood/default.pgo"], before["cmd/gopherwood/default.pgo"]) {
			t.Error("the profile names the functions of before")
		}
		for name, text := range after {
			if filepath.Ext(name) == ".go" {
				if !isFormatted(text) && isFormatted(before[name]) {
					t.Errorf("%s: %s is not formatted any more", to, name)
				}
				checkImports(t, name, text, from)
			}
		}
		list := exec.Command("go", "list", "-deps", "-test", to+"/...") // fails if an import leads nowhere
		list.Dir = dir
		list.Env = append(os.Environ(), "GOPROXY=off", "GOWORK=off")
		if out, err := list.CombinedOutput(); err != nil {
			t.Errorf("%s: %v: %s", to, err, out)
		}
	}
	if n, err := rename(dir, from); err != nil || n == 0 {
		t.Fatal(n, err)
	}
	for name, text := range read(t, dir, before) {
		if !bytes.Equal(text, before[name]) {
			t.Errorf("%s is not as before", name)
		}
	}
}

// A module inside this one moves with it if it imports it through a replace directive.
func TestInnerModules(t *testing.T) {
	before := map[string][]byte{
		"go.mod":             []byte("module example.org/old\n\ngo 1.26.0\n"),
		"lib/lib.go":         []byte("package lib\n"),
		"lib/one/go.mod":     []byte("module example.org/old/lib/one\n\ngo 1.26.0\n\nrequire example.org/old v0.0.0\n\nreplace example.org/old => ../..\n"),
		"lib/one/main.go":    []byte("package main\n\nimport _ \"example.org/old/lib\"\n"),
		"lib/block/go.mod":   []byte("module example.org/old/lib/block\n\ngo 1.26.0\n\nrequire (\n\texample.org/old v0.0.0\n)\n\nreplace example.org/old => ../..\n"),
		"lib/block/main.go":  []byte("package main\n\nimport _ \"example.org/old/lib\"\n"),
		"lib/another/go.mod": []byte("module example.org/old/lib/another\n"),
	}
	dir := t.TempDir()
	for name, text := range before {
		name = filepath.Join(dir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o755), os.WriteFile(name, text, 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	for _, to := range []string{"example.org/new/v2", "example.org/new", "example.org/old"} {
		if n, err := rename(dir, to); err != nil || n != 5 {
			t.Fatalf("%s: %d files changed, want 5: %v", to, n, err)
		}
		for _, inner := range []string{"lib/one", "lib/block"} {
			list := exec.Command("go", "list", "-deps", ".")
			list.Dir, list.Env = filepath.Join(dir, inner), append(os.Environ(), "GOPROXY=off", "GOWORK=off")
			if out, err := list.CombinedOutput(); err != nil || !slices.Contains(strings.Fields(string(out)), to+"/lib") {
				t.Errorf("%s in %s: %v: %s", to, inner, err, out)
			}
		}
	}
}

func isFormatted(text []byte) bool {
	formatted, err := format.Source(text)
	return err == nil && bytes.Equal(formatted, text)
}

// checkImports checks that a file imports nothing by the old path, whatever it is built for.
func checkImports(t *testing.T, name string, text []byte, old string) {
	t.Helper()
	f, err := parser.ParseFile(token.NewFileSet(), name, text, parser.ImportsOnly)
	if err != nil {
		t.Error(err)
		return
	}
	for _, spec := range f.Imports {
		if path, _ := strconv.Unquote(spec.Path.Value); strings.HasPrefix(path, old+"/") {
			t.Errorf("%s imports %s", name, path)
		}
	}
}

// `go install path@version` takes no module with these.
func TestCanBeInstalled(t *testing.T) {
	mod, err := os.ReadFile("../../go.mod")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(mod)) {
		if strings.HasPrefix(line, "replace") || strings.HasPrefix(line, "exclude") {
			t.Errorf("go.mod has %q", line)
		}
	}
}

func TestCheck(t *testing.T) {
	for path, ok := range map[string]bool{
		"gopherwood": true, "example.org/gopherwood": true, "github.com/You/gopherwood": true, "gopherwood.org": true, "example.org/x/v2": true, "example.org/gopherwood.git": true,
		"": false, "other": false, "you/gopherwood": false, "https://example.org/x": false, "example.org/": false, "example.org//x": false, "/x": false, "example.org/x y": false,
		"example.org/x/v1": false, "example.org/x/v0": false, "Example.org/x": false, "example.org/x.": false, "example.org:80/x": false, "git@example.org:x": false, "../x": false,
	} {
		if err := check(path); (err == nil) != ok {
			t.Errorf("%q: %v", path, err)
		}
	}
}
