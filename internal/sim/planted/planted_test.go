package planted

import (
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/tools/go/packages"
)

const root = "../../.."

// TestSubstitutionsApply checks that every substitution still matches, and that the changed packages still compile.
func TestSubstitutionsApply(t *testing.T) {
	overlay, err := Overlay(os.DirFS(root))
	if err != nil {
		t.Fatal(err)
	}
	changed := make(map[string]bool)
	for name := range overlay {
		changed["./"+path.Dir(name)] = true
	}
	const mode = packages.NeedName | packages.NeedFiles | packages.NeedImports | packages.NeedDeps |
		packages.NeedExportFile | packages.NeedModule
	loaded, err := packages.Load(&packages.Config{Dir: root, Mode: mode}, slices.Sorted(maps.Keys(changed))...)
	if err != nil || packages.PrintErrors(loaded) > 0 {
		t.Fatal("cannot load the packages:", err)
	}
	exports := make(map[string]string)
	for p := range packages.Postorder(loaded) {
		exports[p.PkgPath] = p.ExportFile
	}
	positions := token.NewFileSet()
	config := types.Config{
		Importer: importer.ForCompiler(positions, "gc", func(p string) (io.ReadCloser, error) { return os.Open(exports[p]) }),
		Error:    func(err error) { t.Error("with the substitutions:", err) },
	}
	for _, p := range loaded {
		var files []*ast.File
		for _, name := range p.GoFiles {
			var source any
			if text, ok := overlay[filepath.ToSlash(name[len(p.Module.Dir)+1:])]; ok {
				source = text
			}
			file, err := parser.ParseFile(positions, name, source, parser.SkipObjectResolution)
			if err != nil {
				t.Fatal("with the substitutions:", err)
			}
			files = append(files, file)
		}
		_, _ = config.Check(p.PkgPath, positions, files, nil) // config.Error has reported the errors
	}
}

func TestEachBugHasItsOwnSwitch(t *testing.T) {
	seen := make(map[string]bool)
	for _, b := range bugs() {
		if seen[b.name] {
			t.Errorf("%s is defined twice", b.name)
		}
		seen[b.name] = true
		if !slices.ContainsFunc(b.substitutions, func(s substitution) bool { return strings.Contains(s.new, "$bug") }) {
			t.Errorf("%s has no substitution with $bug", b.name)
		}
	}
}

func TestSubstitute(t *testing.T) {
	const source = "a := 1\n\tb := a + 1\n"
	for _, c := range []struct{ definition, want string }{
		{"in f\n- 1\n- b\n+ 2\n+ c", "a := 2\nc := a + 1\n"},
		{"in f\n- a +\n+ a -\nin f\n- a :=\n+ a =", "a = 1\n\tb := a - 1\n"},
		{"in f\n- c := 1\n+ x", "test.txt:2: f must contain this text once, but has it 0 times: c := 1"},
		{"in f\n- 1\n+ x", "test.txt:2: f must contain this text once, but has it 2 times: 1"},
		{"in f\n- b := a\n+ x\nin f\n- a + 1\n+ y", "test.txt:5 overlaps test.txt:2"},
		{"- 1", "test.txt:2: expected"},
	} {
		var got string
		group, err := parse("test.txt", "bug test\n"+c.definition)
		if err == nil {
			got, err = substitute(source, group[0].substitutions)
		}
		if err != nil {
			got = err.Error()
		}
		if !strings.HasPrefix(got, c.want) {
			t.Errorf("%q: got %q, want %q", c.definition, got, c.want)
		}
	}
}

func TestPlantNeedsTheOverlay(t *testing.T) {
	for name, want := range map[string]string{"origin-gap": "-overlay", "no-such-bug": "origin-gap, "} {
		if err := Plant(name); err == nil || !strings.Contains(err.Error(), want) || On(name) {
			t.Errorf("Plant(%q) = %v, want an error with %q", name, err, want)
		}
	}
}
