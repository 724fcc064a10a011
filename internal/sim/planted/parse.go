package planted

import (
	"embed"
	"fmt"
	"io/fs"
	"path"
	"strings"
	"sync"
)

type bug struct {
	group, name   string
	substitutions []substitution
}

type substitution struct {
	origin   string // the file and line that define it
	file     string // relative to the module's root
	old, new string
}

//go:embed bugs/*.txt
var definitions embed.FS

// bugs returns all bugs, in the order of their files.
var bugs = sync.OnceValue(func() []bug {
	all, err := parseAll(definitions)
	if err != nil {
		panic(err)
	}
	return all
})

func parseAll(fsys fs.FS) ([]bug, error) {
	names, err := fs.Glob(fsys, "bugs/*.txt")
	if err != nil {
		return nil, err
	}
	var all []bug
	for _, name := range names {
		text, err := fs.ReadFile(fsys, name)
		if err != nil {
			return nil, err
		}
		group, err := parse(name, string(text))
		if err != nil {
			return nil, err
		}
		all = append(all, group...)
	}
	return all, nil
}

// parse reads one file, in the format that the package comment describes.
func parse(name, text string) (group []bug, err error) {
	var b *bug
	var s *substitution
	for i, line := range strings.Split(text, "\n") {
		origin := fmt.Sprintf("%s:%d", name, i+1)
		switch word, rest, _ := strings.Cut(strings.TrimSpace(line), " "); {
		case word == "" || word == "#":
		case word == "bug":
			group = append(group, bug{group: strings.TrimSuffix(path.Base(name), ".txt"), name: rest})
			b, s = &group[len(group)-1], nil
		case word == "in" && b != nil:
			b.substitutions = append(b.substitutions, substitution{origin: origin, file: rest})
			s = &b.substitutions[len(b.substitutions)-1]
		case word == "-" && s != nil:
			s.old += rest + "\n"
		case word == "+" && s != nil:
			s.new += rest + "\n"
		default:
			return nil, fmt.Errorf(`%s: expected "bug NAME", then "in FILE", then lines that begin with "-" or "+"`, origin)
		}
	}
	return group, nil
}
