package gopherwood

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"strings"
	"testing"

	gopackages "golang.org/x/tools/go/packages"

	"gopherwood/internal/platform/test/testenv"
)

// TestPortable type-checks the module with its tests for macOS and FreeBSD, and the client packages for Windows.
// Compiling them would build all dependencies once more for each system.
func TestPortable(t *testing.T) {
	testenv.Long(t)
	root, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	for _, target := range []struct {
		system, arch string
		tests        bool
		patterns     []string
	}{
		{"darwin", "arm64", true, []string{"./..."}},
		{"freebsd", "amd64", true, []string{"./..."}},
		{"windows", "amd64", false, []string{"./zk", "./client/...", "./history/...", "./ark"}},
	} {
		t.Run(target.system, func(t *testing.T) {
			loaded, err := gopackages.Load(&gopackages.Config{
				Mode: gopackages.NeedName | gopackages.NeedImports | gopackages.NeedDeps | gopackages.NeedTypes |
					gopackages.NeedSyntax | gopackages.NeedModule,
				Tests:     target.tests,
				Env:       append(os.Environ(), "CGO_ENABLED=0", "GOOS="+target.system, "GOARCH="+target.arch),
				ParseFile: parseBodiesBelow(root),
			}, target.patterns...)
			if err != nil || len(loaded) == 0 {
				t.Fatalf("loaded %d packages: %v", len(loaded), err)
			}
			for p := range gopackages.Postorder(loaded) {
				own := p.Module != nil && p.Module.Main && !strings.HasSuffix(p.ID, ".test")
				for _, err := range p.Errors {
					// Without their function bodies, other packages have unused imports.
					if own || err.Kind != gopackages.TypeError {
						t.Error(err)
					}
				}
			}
		})
	}
}

// parseBodiesBelow returns a parser that drops the function bodies of files outside root, which saves most of the time.
func parseBodiesBelow(root string) func(*token.FileSet, string, []byte) (*ast.File, error) {
	return func(files *token.FileSet, name string, source []byte) (*ast.File, error) {
		file, err := parser.ParseFile(files, name, source, parser.SkipObjectResolution)
		if err != nil || strings.HasPrefix(name, root+string(filepath.Separator)) {
			return file, err
		}
		for _, declaration := range file.Decls {
			if function, ok := declaration.(*ast.FuncDecl); ok {
				function.Body = nil
			}
		}
		return file, nil
	}
}
