package main

import (
	"bytes"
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
)

// checkout copies the module's files that git knows into a folder of their own and returns its name and what is in them.
// Modules inside it are nobody's to fetch, and keep their paths.
func checkout(t *testing.T) (dir string, files map[string][]byte) {
	t.Helper()
	list := exec.Command("git", "ls-files", "-z", "--cached", "--others", "--exclude-standard")
	list.Dir = "../.."
	names, err := list.Output()
	if err != nil {
		t.Skip("this test needs git and a checkout:", err)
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
				if isFormatted(before[name]) && !isFormatted(text) {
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
