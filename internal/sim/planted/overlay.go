package planted

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"
)

// switchOn makes Plant work in the build with the overlay.
var switchOn = substitution{
	origin: "overlay.go", file: "internal/sim/planted/planted.go",
	old: "const overlaid = false", new: "const overlaid = true",
}

var packageClause = regexp.MustCompile(`(?m)^package \w+`)

// Overlay returns the files of the module in root that the bugs change, by their relative names.
func Overlay(root fs.FS) (map[string][]byte, error) {
	all := []substitution{switchOn}
	for _, b := range bugs() {
		for _, s := range b.substitutions {
			s.new = strings.ReplaceAll(s.new, "$bug", fmt.Sprintf("planted.On(%q)", b.name))
			all = append(all, s)
		}
	}
	byFile := make(map[string][]substitution)
	for _, s := range all {
		byFile[s.file] = append(byFile[s.file], s)
	}
	files := make(map[string][]byte)
	var failures []error
	for _, name := range slices.Sorted(maps.Keys(byFile)) {
		source, err := fs.ReadFile(root, name)
		if err != nil {
			failures = append(failures, fmt.Errorf("%s: %w", byFile[name][0].origin, err))
			continue
		}
		changed, err := substitute(string(source), byFile[name])
		files[name], failures = []byte(withImport(changed)), append(failures, err)
	}
	return files, errors.Join(failures...)
}

// substitute matches each substitution against the original source, so their order does not matter.
func substitute(source string, substitutions []substitution) (string, error) {
	type match struct {
		substitution
		start, end int
	}
	var matches []match
	var failures []error
	for _, s := range substitutions {
		pattern := regexp.MustCompile(strings.Join(strings.Fields(regexp.QuoteMeta(s.old)), `\s+`))
		if found := pattern.FindAllStringIndex(source, -1); len(found) == 1 {
			matches = append(matches, match{s, found[0][0], found[0][1]})
		} else {
			failures = append(failures, fmt.Errorf("%s: %s must contain this text once, but has it %d times: %s",
				s.origin, s.file, len(found), strings.TrimSpace(s.old)))
		}
	}
	slices.SortFunc(matches, func(a, b match) int { return cmp.Compare(a.start, b.start) })
	var out strings.Builder
	var previous match
	for _, m := range matches {
		if m.start < previous.end {
			return "", fmt.Errorf("%s overlaps %s; match other text in one of them", m.origin, previous.origin)
		}
		out.WriteString(source[previous.end:m.start] + strings.TrimSpace(m.new))
		previous = m
	}
	return out.String() + source[previous.end:], errors.Join(failures...)
}

// withImport imports this package into a file that calls On.
func withImport(source string) string {
	if !strings.Contains(source, "planted.On(") {
		return source
	}
	end := packageClause.FindStringIndex(source)[1]
	return fmt.Sprintf("%s; import %q%s", source[:end], reflect.TypeFor[bug]().PkgPath(), source[end:])
}
