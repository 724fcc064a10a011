package gopherwood

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// importOrder lists the packages: each may import only those after it. A line names a directory and packages in it.
const importOrder = `
.:                 replica/replicatest
internal/sim:      planted cutover ops arkfs . engine ops/server arkscale migration cutover/zkmodel ark bubble history
internal/coord:    server/servertest state/tree/treetest cli/clitest fakezk cli/admincmd cli/migratecmd cli/serve
internal/coord:    cli/zkcli cli/entrypoint cli/shell cli/benchcmd cli/dev cli/historyview cli/flags admin/adminprobe
internal/coord:    config daemon admin/console admin/health migration/cutover history/undoscope history/historyapi
internal/coord:    admin/adminserver admin/access history/archive locks locks/lockstate admin/trend treerecovery server
internal/coord:    migration history/historyserver admission state
internal/coord:    history/journal server/audit server/metrics migration/preflight migration/migrate migration/follow
internal/coord:    migration/standby migration/zkdata migration/quorumauth migration/zab discovery/feeds discovery
internal/coord:    discovery/dnsd discovery/catalog discovery/hosts
.:                 history
internal/coord:    zoocfg history/historywire bench state/leadership state/tree history/changelog history/timeline
internal/coord:    state/watch
.:                 client/recipe client history/change
internal/coord:    wire locks/locknode
.:                 zk
internal/coord:    sasl/peerauth sasl/krb5 locks/lease sasl
internal/ark:      arktest common/database/databasetest common/codec/codectest common/wire/wiretest arkcmd
internal/ark:      metadata/masters/masterstest metadata/metarecovery admin client/transfer client/mount pki bench
.:                 ark
internal/ark:      client/trash client/localapi client/access client/fusefs server client/filecache storage storage/chunkstore
internal/ark:      storage/backup client metadata/masters metadata/leader metadata/state
internal/ark:      common/database metadata/fsck storage/heartbeat
internal/ark:      common/routing common/settle common/wire common/chain common/detector metadata/rebalance
internal/ark:      client/fusedev metadata/namespace common/kv common/topology common/codec
internal/ark:      common/leaseclock common/recent common/sum client/unixmode common/foreground
internal/ark:      common/workerpool
internal/cluster:  clustercmd adminlookup service doctor recovery machine
.:                 replica/service replica/admin replica
internal/engine:   replica meter offline datadir fsm node peer membership raftlog background lineage
internal/platform: certs/certtest test/doccheck sock/socktest textfile/texttest vfs/vfstest reference supervisor cliutil
internal/platform: task buffer governor watchdog adminport certs certs/keystore bytesize filewatch idle member
internal/platform: memlimit test/poll logqueue shellword shutdown sock sockowner test/testenv textdiff textfile timetext vfs
internal/platform: test/virtualtime webui adminhttp errclass concurrent fields fstab lists
`

// programs are the directories that may import any package, and that no listed package may import.
var programs = []string{"cmd", "e2e", "examples", "scripts"}

// pure packages decide things; they are stepped, so that a simulation can replay them. The same inputs have to give the same
// outputs: no clock, no sockets, no files, no goroutines, no randomness that the caller did not give.
var pure = []string{"internal/coord/state/tree", "internal/coord/state/watch", "internal/coord/history/changelog", "internal/coord/history/timeline", "internal/engine/node", "internal/engine/membership", "internal/coord/state/leadership", "internal/coord/migration/zab", "internal/coord/locks/lease", "internal/coord/discovery/catalog", "internal/coord/locks/lockstate",
	"internal/platform/fields",
	"internal/ark/common/detector",
	"internal/ark/metadata/rebalance", "internal/ark/common/topology", "internal/ark/common/chain", "internal/ark/metadata/namespace", "examples/fsmaster/core"}

// Imports that a pure package does without, and functions that reach for the clock or the global random source.
var (
	impureImports = []string{"context", "crypto/rand", "net", "net/http", "os", "os/exec", "os/signal", "runtime", "sync", "syscall", "time",
		module + "internal/platform/sock", module + "internal/platform/vfs"}
	impureCalls = []string{"rand.Float64", "rand.Int", "rand.Int64", "rand.IntN", "rand.Intn", "rand.N", "rand.Perm", "rand.Shuffle", "rand.Uint32", "rand.Uint64"}
)

// impureAllowed are the exceptions, each with its reason.
var impureAllowed = map[string]string{
	"internal/coord/state/tree rand.Uint64": "the key of the path index's hash, against chosen collisions; it shows in no result, digest or snapshot",
}

// module is the import path of this repository.
const module = "gopherwood/"

// source is one Go file that is not a test.
type source struct {
	name string // with its folder
	file *ast.File
}

// packages returns the files of every package of this module, by folder. A folder with a go.mod is another module: tools
// and checks, which may need what the program shall not.
func packages(t *testing.T) (map[string][]source, *token.FileSet) {
	t.Helper()
	files := token.NewFileSet()
	found := make(map[string][]source)
	err := filepath.WalkDir(".", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && name != "." && (strings.HasPrefix(d.Name(), ".") || d.Name() == "testdata"):
			return filepath.SkipDir
		case d.IsDir() && name != "." && isModule(name):
			return filepath.SkipDir
		case d.IsDir() || !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go"):
			return nil
		}
		f, err := parser.ParseFile(files, name, nil, parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		dir := path.Dir(filepath.ToSlash(name))
		found[dir] = append(found[dir], source{name, f})
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if len(found) == 0 {
		t.Fatal("no packages found")
	}
	return found, files
}

// isModule says whether a folder is the root of a module.
func isModule(folder string) bool {
	_, err := os.Stat(filepath.Join(folder, "go.mod"))
	return err == nil
}

// imports returns the paths that a file imports.
func imports(t *testing.T, f *ast.File) []string {
	t.Helper()
	var paths []string
	for _, spec := range f.Imports {
		p, err := strconv.Unquote(spec.Path.Value)
		if err != nil {
			t.Fatal(err)
		}
		paths = append(paths, p)
	}
	return paths
}

func TestImportsGoDown(t *testing.T) {
	found, _ := packages(t)
	rank := make(map[string]int) // 0 for programs
	for line := range strings.Lines(importOrder) {
		parent, names, _ := strings.Cut(line, ":")
		for _, name := range strings.Fields(names) {
			dir := path.Join(parent, name)
			if rank[dir] = len(rank) + 1; found[dir] == nil {
				t.Errorf("importOrder names %s, which does not exist", dir)
			}
		}
	}
	for dir, sources := range found {
		if top, _, _ := strings.Cut(dir, "/"); slices.Contains(programs, top) {
			continue
		}
		if rank[dir] == 0 {
			t.Errorf("package %s is missing from importOrder in root_test.go", dir)
		}
		for _, s := range sources {
			for _, p := range imports(t, s.file) {
				if to, ours := strings.CutPrefix(p, module); ours && rank[to] <= rank[dir] {
					t.Errorf("%s: %s may not import %s, which is not after it in importOrder", s.name, dir, to)
				}
			}
		}
	}
}

// topDir is the directory below internal that holds a package; "" for a package elsewhere.
func topDir(dir string) string {
	rest, ok := strings.CutPrefix(dir, "internal/")
	if !ok {
		return ""
	}
	top, _, _ := strings.Cut(rest, "/")
	return top
}

// dependencies returns all that a package imports, directly or through this module's packages, each with one importer.
// This module's packages are named by their directories.
func dependencies(t *testing.T, found map[string][]source, dir string) map[string]string {
	t.Helper()
	importer := make(map[string]string)
	for todo := []string{dir}; len(todo) > 0; todo = todo[1:] {
		for _, s := range found[todo[0]] {
			for _, p := range imports(t, s.file) {
				to, ours := strings.CutPrefix(p, module)
				if importer[to] != "" {
					continue
				}
				if importer[to] = s.name; ours {
					todo = append(todo, to)
				}
			}
		}
	}
	return importer
}

// layerOf is the directory below internal that a package belongs to. The public packages count as their product's.
func layerOf(dir string) string {
	top, _, _ := strings.Cut(dir, "/")
	switch top {
	case "zk", "client", "history":
		return "coord"
	case "ark":
		return "ark"
	}
	return topDir(dir)
}

// TestProductsStayApart: neither product depends on the other, and ZooKeeper's clients know nothing of the servers.
// importOrder keeps both out of the layers below them.
func TestProductsStayApart(t *testing.T) {
	found, _ := packages(t)
	other := map[string]string{"coord": "ark", "ark": "coord"}
	for dir := range found {
		client := dir == "zk" || dir == "client" || strings.HasPrefix(dir, "client/")
		for dep, importer := range dependencies(t, found, dir) {
			crosses := other[layerOf(dir)] != "" && other[layerOf(dir)] == layerOf(dep)
			if found[dep] != nil && (crosses || client && topDir(dep) == "engine") {
				t.Errorf("%s may not depend on %s (by %s)", dir, dep, importer)
			}
		}
	}
}

// TestKitNeedsNoProduct: whoever tests a state machine of their own does not have to build either product.
func TestKitNeedsNoProduct(t *testing.T) {
	const kit = "replica/replicatest"
	found, _ := packages(t)
	for dep, importer := range dependencies(t, found, kit) {
		if found[dep] != nil && (layerOf(dep) == "coord" || layerOf(dep) == "ark") {
			t.Errorf("%s may not depend on %s (by %s)", kit, dep, importer)
		}
	}
}

// isCommands reports whether a package is part of the command line.
func isCommands(dir string) bool {
	return strings.HasPrefix(dir, "internal/coord/cli/") || slices.Contains([]string{
		"internal/ark/arkcmd", "internal/cluster/clustercmd",
		"internal/platform/cliutil", "internal/platform/reference", "internal/platform/supervisor",
	}, dir)
}

// TestCommandsAreOnTop: main only assembles commands, and nothing below them knows the command line.
func TestCommandsAreOnTop(t *testing.T) {
	const program = "cmd/gopherwood"
	found, _ := packages(t)
	for _, s := range found[program] {
		for _, p := range imports(t, s.file) {
			if to, ours := strings.CutPrefix(p, module); ours && !isCommands(to) {
				t.Errorf("%s imports %s; put the command into its product's package of commands", s.name, to)
			}
		}
	}
	for dir := range found {
		if dir == program || strings.HasPrefix(dir, program+"/") || isCommands(dir) {
			continue
		}
		for dep, importer := range dependencies(t, found, dir) {
			if strings.HasPrefix(dep, "github.com/spf13/") {
				t.Errorf("%s depends on %s (by %s); flags belong into a package of commands", dir, dep, importer)
			}
		}
	}
}

func TestPureStaysPure(t *testing.T) {
	found, files := packages(t)
	for _, dir := range pure {
		if found[dir] == nil {
			t.Errorf("the pure package %s does not exist", dir)
		}
		for _, s := range found[dir] {
			for _, p := range imports(t, s.file) {
				if slices.Contains(impureImports, p) {
					t.Errorf("%s: %s may not import %s: the caller brings time, files and connections", s.name, dir, p)
				}
			}
			ast.Inspect(s.file, func(n ast.Node) bool {
				switch n := n.(type) {
				case *ast.GoStmt:
					t.Errorf("%s: %s may not start goroutines", files.Position(n.Pos()), dir)
				case *ast.SelectorExpr:
					x, ok := n.X.(*ast.Ident)
					if !ok {
						return true
					}
					call := x.Name + "." + n.Sel.Name
					if slices.Contains(impureCalls, call) && impureAllowed[dir+" "+call] == "" {
						t.Errorf("%s: %s may not use the global random source", files.Position(n.Pos()), dir)
					}
				}
				return true
			})
		}
	}
}

// TestTypesStaySmall lets no type get more than 100 methods, and keeps those that have more from growing.
func TestTypesStaySmall(t *testing.T) {
	allowed := map[string]int{
		"internal/engine/node.Node": 219, "internal/coord/state/tree.Tree": 165, "internal/engine/replica.Replica": 122,
		"internal/coord/server.Server": 113, "internal/coord/server.conn": 106,
	}
	found, _ := packages(t)
	methods := make(map[string]int)
	for dir, sources := range found {
		for _, s := range sources {
			for _, declaration := range s.file.Decls {
				if f, ok := declaration.(*ast.FuncDecl); ok && f.Recv != nil {
					methods[dir+"."+strings.TrimPrefix(types.ExprString(f.Recv.List[0].Type), "*")]++
				}
			}
		}
	}
	for name, n := range methods {
		if limit := max(100, allowed[name]); n > limit {
			t.Errorf("%s has %d methods, and may have %d; give the new ones a type of their own", name, n, limit)
		}
	}
	for name, limit := range allowed {
		if methods[name] < limit {
			t.Errorf("%s has only %d methods; lower its limit of %d in this test", name, methods[name], limit)
		}
	}
}

func TestPackageComments(t *testing.T) {
	found, _ := packages(t)
	for dir, sources := range found {
		var comments []string
		for _, s := range sources {
			if s.file.Doc != nil {
				comments = append(comments, s.file.Doc.Text())
			}
		}
		name := sources[0].file.Name.Name
		want := fmt.Sprintf("Package %s ", name)
		if name == "main" {
			want = ""
		}
		if !slices.ContainsFunc(comments, func(c string) bool { return strings.HasPrefix(c, want) }) {
			t.Errorf("package %s has no comment that begins with %q", dir, want)
		}
	}
}
