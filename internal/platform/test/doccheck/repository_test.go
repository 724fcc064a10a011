package doccheck

import (
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/fstest"

	"github.com/google/go-cmp/cmp"
)

// repository is a tree of files with its Markdown pages parsed.
type repository struct {
	fs.FS
	files []string         // sorted
	pages map[string]*page // by file name
}

// load skips hidden directories, test data, and what make leaves behind.
func load(tree fs.FS) (*repository, error) {
	r := &repository{FS: tree, pages: make(map[string]*page)}
	err := fs.WalkDir(tree, ".", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && name != "." && (d.Name()[0] == '.' || slices.Contains([]string{"testdata", "dist", "node_modules"}, d.Name())):
			return fs.SkipDir
		case !d.Type().IsRegular():
			return nil
		}
		r.files = append(r.files, name)
		if path.Ext(name) != ".md" {
			return nil
		}
		source, err := fs.ReadFile(tree, name)
		r.pages[name] = parsePage(source)
		return err
	})
	return r, err
}

func (r *repository) read(t *testing.T, name string) []byte {
	t.Helper()
	content, err := fs.ReadFile(r, name)
	if err != nil {
		t.Fatal(err)
	}
	return content
}

var loadThis = sync.OnceValues(func() (*repository, error) { return load(os.DirFS("../../../..")) })

// check returns the problems that it finds in a repository.
type check func(*testing.T, *repository) []string

// verify runs a check on an example, where it must find the given problems, and on this repository, where it must find none.
func verify(t *testing.T, c check, example map[string]string, want ...string) {
	t.Helper()
	t.Parallel()
	tree := fstest.MapFS{}
	for name, content := range example {
		tree[name] = &fstest.MapFile{Data: []byte(strings.ReplaceAll(content, "´", "`"))}
	}
	r, err := load(tree)
	if err != nil {
		t.Fatal(err)
	}
	slices.Sort(want)
	if diff := cmp.Diff(want, slices.Sorted(slices.Values(c(t, r)))); diff != "" {
		t.Errorf("problems in the example (-want +got):\n%s", diff)
	}

	if r, err = loadThis(); err != nil {
		t.Fatal(err)
	}
	if r.pages["README.md"] == nil {
		t.Fatal("the repository has no README.md")
	}
	for _, problem := range slices.Sorted(slices.Values(c(t, r))) {
		t.Error(problem)
	}
}
