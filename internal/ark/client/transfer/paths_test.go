package transfer

import (
	"errors"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"

	"gopherwood/ark"
	"gopherwood/internal/platform/test/testenv"
)

// tree maps paths to "/" for a directory, "->" and the target for a symbolic link, or the data of a file.
type tree map[string]string

// pathTree is what each case starts with, in /t or in the local directory t. The file hard is a hard link to h.
var pathTree = tree{
	"f": "F", "g": "G", "h": "H", "hard": "H", "x": "top", "d": "/", "d/x": "inner", "d/sub": "/",
	"lf": "->f", "llf": "->lf", "ld": "->d", "ln": "->d/sub", "up": "->ln/..", "dangling": "->none", "loop": "->loop",
}

// pathCase is a command and its result. The local side of put is the file "in" or the directory "indir", that of get
// the directory "out". Two single quotes are the empty path.
type pathCase struct {
	command string
	err     error
	output  string
	changes string // "-path" is gone, "path=value" is new or changed, in the notation of tree
	differs string // why coreutils has another result
}

var pathCases = []pathCase{
	// A trailing slash or dot needs a directory.
	{command: "cat f/", err: syscall.ENOTDIR},
	{command: "cat lf/.", err: syscall.ENOTDIR},
	{command: "stat f/", err: syscall.ENOTDIR},
	{command: "stat dangling/", err: fs.ErrNotExist},
	{command: "stat ld", output: "symbolic link"},
	{command: "stat ld/", output: "directory"},
	{command: "ls f/", err: syscall.ENOTDIR},
	{command: "get f/ out", err: syscall.ENOTDIR},
	{command: "get lf/ out", err: syscall.ENOTDIR},
	{command: "get dangling/ out", err: fs.ErrNotExist},
	{command: "put in g/", err: syscall.ENOTDIR},
	{command: "put in g/.", err: syscall.ENOTDIR},
	{command: "put in lf/", err: syscall.ENOTDIR},
	{command: "put in dangling/", err: fs.ErrNotExist},
	{command: "put in new/.", err: fs.ErrNotExist},
	{command: "put -T in new/", err: fs.ErrNotExist},
	{command: "put indir g/", err: syscall.ENOTDIR},
	{command: "put in ld/", changes: "d/in=IN"},
	{command: "put in new/", changes: "new=/ new/in=IN", differs: "put creates missing directories"},
	{command: "put -T indir new/", changes: "new=/ new/x=IN"},
	{command: "cp f g/", err: syscall.ENOTDIR},
	{command: "cp f/ g", err: syscall.ENOTDIR},
	{command: "cp f new/", err: fs.ErrNotExist},
	{command: "cp f dangling/", err: fs.ErrNotExist},
	{command: "cp lf ld/.", changes: "d/lf=F"},
	{command: "cp f new/f", changes: "new=/ new/f=F", differs: "cp creates missing directories"},
	{command: "mv f g/", err: syscall.ENOTDIR},
	{command: "mv f/ g", err: syscall.ENOTDIR},
	{command: "mv f new/", err: fs.ErrNotExist},
	{command: "mv f loop/", err: fs.ErrNotExist},
	{command: "mv ld new/", err: fs.ErrNotExist},
	{command: "mv ld/ new", err: syscall.ENOTDIR},
	{command: "mv d new/.", err: fs.ErrNotExist},
	{command: "mv d dangling/", err: syscall.ENOTDIR},
	{command: "mv d/sub/ new/", changes: "-d/sub new=/"},
	{command: "mv f ld/", changes: "-f d/f=F"},
	{command: "rm g/", err: syscall.ENOTDIR},
	{command: "rm ld/", err: syscall.ENOTDIR},
	{command: "rm -r ld/", err: syscall.ENOTDIR, differs: "rm empties the directory before it fails"},
	{command: "rm -r ld", changes: "-ld"},
	{command: "rm -r d//", changes: "-d -d/x -d/sub"},
	{command: "mkdir f/.", err: syscall.ENOTDIR},

	// ".." is the parent of the directory that the path has led to.
	{command: "cat d/../x", output: "top"},
	{command: "cat ln/../x", output: "inner"},
	{command: "cat ln/.//../../x", output: "top"},
	{command: "cat ld/sub/../../x", output: "top"},
	{command: "cat up/../x", output: "top"},
	{command: "cat ln/../x/", err: syscall.ENOTDIR},
	{command: "cat f/../x", err: syscall.ENOTDIR},
	{command: "cat dangling/../x", err: fs.ErrNotExist},
	{command: "cat loop/../x", err: syscall.ELOOP},
	{command: "ls ln/..", output: "sub x"},
	{command: "stat ld/sub/..", output: "directory"},
	{command: "stat ln/../f", err: fs.ErrNotExist},
	{command: "get ln/../x out", changes: "out/x=inner"},
	{command: "get ln/.. out", changes: "out/x=inner out/sub=/"},
	{command: "get d out/none/..", err: fs.ErrNotExist},
	{command: "put in ln/../x", changes: "d/x=IN"},
	{command: "put indir/. ln/..", changes: "d/x=IN"},
	{command: "put in none/../x", err: fs.ErrNotExist},
	{command: "cp ln/../x g", changes: "g=inner"},
	{command: "cp x ln/..", changes: "d/x=top"},
	{command: "cp f none/../x", err: fs.ErrNotExist},
	{command: "mv ln/../x g", changes: "-d/x g=inner"},
	{command: "mv f ln/../x", changes: "-f d/x=F"},
	{command: "mv f none/../x", err: fs.ErrNotExist},
	{command: "mv d/. new", err: errNoName},
	{command: "mv d/sub/.. new", err: errNoName},
	{command: "rm ln/../x", changes: "-d/x"},
	{command: "rm none/../x", err: fs.ErrNotExist},
	{command: "rm -r d/.", err: errNoName},
	{command: "rm -r d/sub/../", err: errNoName},
	{command: "mkdir ln/../new", changes: "d/new=/"},
	{command: "mkdir a/../b", changes: "a=/ b=/"},
	{command: "mkdir f/../new", err: syscall.ENOTDIR},

	// A file does not replace itself.
	{command: "cp f f", err: errSameFile},
	{command: "cp f .", err: errSameFile},
	{command: "cp lf f", err: errSameFile},
	{command: "cp f lf", err: errSameFile},
	{command: "cp h hard", err: errSameFile},
	{command: "cp g lf", changes: "lf=G", differs: "like cp --remove-destination, it replaces the link"},
	{command: "mv lf f", err: errSameFile},
	{command: "mv llf f", err: errSameFile},
	{command: "mv h hard", err: errSameFile},
	{command: "mv f f", differs: "it has always succeeded, and loses nothing"},
	{command: "mv f lf", changes: "-f lf=F"},
	{command: "mv lf g", changes: "-lf g=->f"},
	{command: "mv dangling g", changes: "-dangling g=->none"},

	// The empty path, such as an unset variable, is not the root.
	{command: "ls ''", err: fs.ErrNotExist},
	{command: "get '' out", err: fs.ErrNotExist},
	{command: "put in ''", err: fs.ErrNotExist},
	{command: "cp f ''", err: fs.ErrNotExist},
	{command: "mv f ''", err: fs.ErrNotExist},
	{command: "rm -r ''", err: fs.ErrNotExist},
	{command: "mkdir ''", err: fs.ErrNotExist},
}

// TestPaths checks Ark against the table, and the table against GNU coreutils if they are installed.
func TestPaths(t *testing.T) {
	c := startServer(t)
	t.Run("ark", func(t *testing.T) {
		f := newFixture(t, c)
		f.checkCases(c.FS("/t"), f.runArk, func() {
			f.must(c.RemoveAll(t.Context(), "/t"))
			f.must(f.put("t", "/t", Options{}))
		})
	})
	t.Run("coreutils", func(t *testing.T) {
		if version, _ := exec.Command("mv", "--version").Output(); !strings.Contains(string(version), "GNU coreutils") {
			testenv.Missing(t, "GNU coreutils")
		}
		f := newFixture(t, c)
		f.checkCases(os.DirFS("t"), f.runCoreutils, f.makePathTree)
	})
	t.Run("root and standard input", func(t *testing.T) {
		f, ctx := newFixture(t, c), t.Context()
		f.must(MkdirAll(ctx, c, "../t/d/sub"), c.WriteFile(ctx, "/t/d/x", []byte("X")), c.Symlink(ctx, "/t/d/sub", "/t/abs"))
		f.must(CopyFile(ctx, c, "t/abs/../x", "/../t/copy", Options{}))
		f.wantData("/t/copy", "X")
		if err := Remove(ctx, c, "/", true); !errors.Is(err, errNoName) {
			t.Errorf("removing the root: %v", err)
		}
		f.wantFailures(Put(ctx, c, []string{Stdio}, "/t/new/", strings.NewReader(""), f.options(Options{})), "needs a file name")
	})
}

var errSkipCase = errors.New("the case does not apply")

// checkCases runs all cases on the tree in fsys. reset restores it; that is needed only after a change.
func (f *fixture) checkCases(fsys fs.FS, run func(pathCase) (string, error), reset func()) {
	f.write("in", "IN")
	f.write("indir/x", "IN")
	f.makePathTree()
	changed := true
	for _, c := range pathCases {
		if changed {
			reset()
		}
		f.must(os.RemoveAll("out"), os.Mkdir("out", 0o755))
		output, err := run(c)
		if changed = false; errors.Is(err, errSkipCase) {
			continue
		}
		if !errors.Is(err, c.err) || output != c.output {
			f.Errorf("%s: got %q, %v; want %q, %v", c.command, output, err, c.output, c.err)
		}
		got, want := tree{}, maps.Clone(pathTree)
		f.readTree(got, fsys, "")
		changed = !maps.Equal(got, pathTree)
		f.readTree(got, os.DirFS("out"), "out")
		for change := range strings.FieldsSeq(c.changes) {
			if name, value, ok := strings.Cut(change, "="); ok {
				want[name] = value
			} else {
				delete(want, name[1:])
			}
		}
		if diff := cmp.Diff(want, got); diff != "" {
			f.Errorf("%s: -want +got:\n%s", c.command, diff)
		}
	}
}

// makePathTree creates pathTree in the local directory t.
func (f *fixture) makePathTree() {
	f.must(os.RemoveAll("t"), os.Mkdir("t", 0o755))
	for _, name := range slices.Sorted(maps.Keys(pathTree)) {
		switch target, isLink := strings.CutPrefix(pathTree[name], "->"); {
		case isLink:
			f.must(os.Symlink(target, "t/"+name))
		case pathTree[name] == "/":
			f.must(os.Mkdir("t/"+name, 0o755))
		case name == "hard":
			f.must(os.Link("t/h", "t/hard"))
		default:
			f.write("t/"+name, pathTree[name])
		}
	}
}

func (f *fixture) readTree(into tree, fsys fs.FS, prefix string) {
	f.must(fs.WalkDir(fsys, ".", func(name string, d fs.DirEntry, err error) error {
		switch key := path.Join(prefix, name); {
		case err != nil || name == ".":
			return err
		case d.IsDir():
			into[key] = "/"
			return nil
		case d.Type() == fs.ModeSymlink:
			target, err := fs.ReadLink(fsys, name)
			into[key] = "->" + target
			return err
		default:
			data, err := fs.ReadFile(fsys, name)
			into[key] = string(data)
			return err
		}
	}))
}

// parse splits the command, and puts root before the paths that are in the tree.
func (c pathCase) parse(root string) (verb string, flags, paths []string) {
	words := strings.Fields(c.command)
	for _, word := range words[1:] {
		switch first, _, _ := strings.Cut(word, "/"); {
		case word[0] == '-':
			flags = append(flags, word)
		case word == "''":
			paths = append(paths, "")
		case first == "in" || first == "indir" || first == "out":
			paths = append(paths, word)
		default:
			paths = append(paths, root+word)
		}
	}
	return words[0], flags, paths
}

func (f *fixture) runArk(c pathCase) (string, error) {
	ctx := f.Context()
	switch verb, flags, p := c.parse("/t/"); verb {
	case "cat":
		var out strings.Builder
		err := Cat(ctx, f.client, p[0], &out)
		return out.String(), err
	case "stat":
		i, err := Lstat(ctx, f.client, p[0])
		if err != nil {
			return "", err
		}
		return map[fs.FileMode]string{fs.ModeDir: "directory", fs.ModeSymlink: "symbolic link"}[i.Mode().Type()], nil
	case "ls":
		var names []string
		for e, err := range List(ctx, f.client, p[0], ark.ListOptions{NamesOnly: true}) {
			if err != nil {
				return "", err
			}
			names = append(names, e.Name())
		}
		return strings.Join(names, " "), nil
	case "get":
		return "", f.get(p[0], p[1], Options{})
	case "put":
		return "", f.put(p[0], p[1], Options{Exact: slices.Contains(flags, "-T")})
	case "cp":
		return "", CopyFile(ctx, f.client, p[0], p[1], Options{})
	case "mv":
		return "", Move(ctx, f.client, p[0], p[1])
	case "rm":
		return "", Remove(ctx, f.client, p[0], slices.Contains(flags, "-r"))
	case "mkdir":
		return "", MkdirAll(ctx, f.client, p[0])
	}
	return "", errors.ErrUnsupported
}

// runCoreutils takes any failure for the expected one, because the messages vary between versions.
func (f *fixture) runCoreutils(c pathCase) (string, error) {
	if c.differs != "" {
		return "", errSkipCase
	}
	verb, flags, paths := c.parse("t/")
	command, ok := map[string][]string{
		"put": {"cp", "-aH"}, "get": {"cp", "-aH"}, "mkdir": {"mkdir", "-p"}, "stat": {"stat", "-c%F"},
	}[verb]
	if !ok {
		command = []string{verb}
	}
	cmd := exec.Command(command[0], slices.Concat(command[1:], flags, paths)...)
	cmd.Env = []string{"LC_ALL=C"}
	output, err := cmd.Output()
	if err != nil {
		err = errors.Join(err, c.err)
	}
	return strings.Join(strings.Fields(string(output)), " "), err
}
