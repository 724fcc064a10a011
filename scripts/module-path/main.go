// Command module-path gives this module another path, one that `go get` and `go install` can fetch, for `make release`
// and for forks:
//
//	make module-path MODULE=git.example.org/you/gopherwood
//
// It writes the new path where the old one is meant: in go.mod, in all imports, where a text or a string names a package, and in the profile
// that the program is built by. The name of the program, of folders, metrics and log lines stays. The path "gopherwood" brings everything back.
package main

import (
	"bytes"
	"errors"
	"fmt"
	"go/format"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"
)

// unpublished is the path of a module that nobody can fetch.
const unpublished = "gopherwood"

func main() {
	if len(os.Args) != 2 || os.Args[1] == "" {
		fmt.Fprintln(os.Stderr, "module-path: say where the module will be, its repository's URL without https://:\n  make module-path MODULE=git.example.org/you/gopherwood")
		os.Exit(2)
	}
	to := os.Args[1]
	n, err := rename(".", to)
	if err != nil {
		fmt.Fprintln(os.Stderr, "module-path:", err)
		os.Exit(1)
	}
	fmt.Printf("the module's path is %s; %d files changed\n", to, n)
	if to != unpublished {
		fmt.Println("Committing this to main breaks programs that import gopherwood through a replace directive.")
		fmt.Println("To publish without that, revert it with MODULE=gopherwood, and use make release.")
	}
}

// What a path begins with, what follows between slashes, and what it may not end with.
var (
	host    = regexp.MustCompile(`^[a-z0-9][a-z0-9-]*(\.[a-z0-9-]+)+$`)
	element = regexp.MustCompile(`^[\w~-]+(\.[\w~-]+)*$`)
	version = regexp.MustCompile(`/v(0[0-9]*|1|[0-9]*\.[0-9.]*)$`)
)

// majorVersion is the end of a path whose versions must begin with it.
var majorVersion = regexp.MustCompile(`/(v[0-9]+)$`)

// check says why a path is none that the go command can fetch.
func check(path string) error {
	if path == unpublished {
		return nil
	}
	elements := strings.Split(path, "/")
	switch {
	case strings.Contains(path, "://"):
		return fmt.Errorf("%q is a URL; leave out what is before the host", path)
	case !host.MatchString(elements[0]):
		return fmt.Errorf("%q does not begin with a host's name, in small letters and with a dot", path)
	case slices.ContainsFunc(elements[1:], func(e string) bool { return !element.MatchString(e) }):
		return fmt.Errorf("%q has an empty element, or one that is not made of letters, digits and -_~ with single dots between", path)
	case version.MatchString(path):
		return fmt.Errorf("%q ends with a version; only /v2, /v3 and so on may stand there", path)
	}
	return nil
}

// rename gives the module in a folder another path and says how many files that changes.
func rename(root, to string) (changed int, err error) {
	if err := check(to); err != nil {
		return 0, err
	}
	mod, err := os.ReadFile(filepath.Join(root, "go.mod"))
	if err != nil {
		return 0, err
	}
	from := regexp.MustCompile(`(?m)^module (\S+)$`).FindSubmatch(mod)
	if from == nil {
		return 0, errors.New("go.mod does not say what the module's path is")
	}
	files, err := list(root, string(from[1]))
	if err != nil {
		return 0, err
	}
	m := newMove(string(from[1]), to, files)
	texts := make(map[string][]byte) // all is computed before anything is written
	for _, name := range files {
		text, err := os.ReadFile(filepath.Join(root, name))
		if err != nil {
			return 0, err
		}
		moved, err := m.file(name, text)
		if err != nil {
			return 0, fmt.Errorf("%s: %w", name, err)
		}
		if !bytes.Equal(moved, text) {
			texts[name] = moved
		}
	}
	for name, text := range texts {
		if err := os.WriteFile(filepath.Join(root, name), text, 0o644); err != nil { // which keeps the mode of a file that exists
			return 0, err
		}
	}
	return len(texts), nil
}

// list returns the files of the module in a folder, without those of folders whose names begin with a dot. Of the
// modules inside it, only those are included that import it through a replace directive.
func list(root, module string) (files []string, err error) {
	err = filepath.WalkDir(root, func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && name != root:
			mod, err := os.ReadFile(filepath.Join(name, "go.mod"))
			if err == nil && !bytes.Contains(mod, []byte("replace "+module+" => ")) || strings.HasPrefix(d.Name(), ".") {
				return filepath.SkipDir
			}
		case d.Type().IsRegular():
			name, err = filepath.Rel(root, name)
			files = append(files, name)
		}
		return err
	})
	return files, err
}

// move writes one module path in another's place.
type move struct {
	module, pkg *regexp.Regexp // where the module and where a package of it is named: before, path, after
	to          string

	required *regexp.Regexp // the module's line in the go.mod of a module inside it: before, path and version
	version  string         // that such a line gives the new path
}

func newMove(from, to string, files []string) *move {
	var dirs []string // those at the top that have packages
	for _, name := range files {
		if dir, _, ok := strings.Cut(filepath.ToSlash(name), "/"); ok && strings.HasSuffix(name, ".go") && !slices.Contains(dirs, dir) {
			dirs = append(dirs, dir)
		}
	}
	from = regexp.QuoteMeta(from)
	required := "v0.0.0"
	if major := majorVersion.FindStringSubmatch(to); major != nil {
		required = major[1] + ".0.0"
	}
	return &move{
		required: regexp.MustCompile(`(?m)^(require |\t)(?:` + from + `|` + regexp.QuoteMeta(to) + `) v[0-9]+\.0\.0$`),
		version:  required,
		module:   regexp.MustCompile(`(?m)(^module )` + from + `()$|((?:require|replace)[ =])` + from + `(@v| v[0-9]|=| => )`),
		pkg:      regexp.MustCompile(`(^|[^\w./~-])` + from + `(/(?:(?:` + strings.Join(dirs, "|") + `)\b|"))`),
		to:       strings.ReplaceAll(to, "$", "$$"),
	}
}

func (m *move) text(text []byte) []byte {
	text = m.pkg.ReplaceAll(text, []byte("${1}"+m.to+"${2}"))
	return m.module.ReplaceAll(text, []byte("${1}${3}"+m.to+"${2}${4}"))
}

// file returns what a file is with the new path. Binaries stay as they are, and what was formatted is so again: the order of imports changes.
func (m *move) file(name string, text []byte) ([]byte, error) {
	if filepath.Ext(name) == ".pgo" {
		return m.profile(text)
	}
	if bytes.IndexByte(text, 0) >= 0 {
		return text, nil
	}
	moved := m.text(text)
	if filepath.Base(name) == "go.mod" {
		moved = m.required.ReplaceAll(moved, []byte("${1}"+m.to+" "+m.version))
	}
	if filepath.Ext(name) != ".go" || bytes.Equal(moved, text) {
		return moved, nil
	}
	if formatted, err := format.Source(text); err != nil || !bytes.Equal(formatted, text) {
		return moved, nil
	}
	return format.Source(moved)
}

// profile moves the functions that a profile names. It is a message in the format of protocol buffers.
func (m *move) profile(b []byte) ([]byte, error) {
	const stringTable = 6
	var out []byte
	for len(b) > 0 {
		field, kind, size := protowire.ConsumeField(b)
		if size < 0 {
			return nil, fmt.Errorf("not a profile, or a compressed one: %w", protowire.ParseError(size))
		}
		if field == stringTable && kind == protowire.BytesType {
			text, _ := protowire.ConsumeBytes(b[protowire.SizeTag(field):])
			out = protowire.AppendBytes(protowire.AppendTag(out, field, kind), m.text(text))
		} else {
			out = append(out, b[:size]...)
		}
		b = b[size:]
	}
	return out, nil
}
