package doccheck

import (
	"fmt"
	"io/fs"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestLinks(t *testing.T) {
	verify(t, brokenLinks, map[string]string{
		"README.md": "# Top\n[a](#top) [b](#bottom) [c](docs/) [d](https://example.org/x.md) ´[e](code.md)´ ![f](f.png)\n" +
			"[two\nlines](docs/a.md#1-use-zoocfg) [g](docs/a.md#1-use-zoocfg-1) [h](docs/a.md#comment)",
		"docs/a.md": "# 1. Use ´zoo.cfg´\n# 1. Use zoo.cfg\n´´´\n# comment\n´´´\n[up](../README.md#top) [wrong](README.md)",
	},
		"README.md: #bottom: no such heading",
		"README.md: f.png: no such file",
		"README.md: docs/a.md#comment: no such heading",
		"docs/a.md: README.md: no such file",
	)
}

func brokenLinks(_ *testing.T, r *repository) (problems []string) {
	for name, p := range r.pages {
		for _, link := range p.links {
			u, err := url.Parse(link)
			if err != nil {
				problems = append(problems, fmt.Sprintf("%s: %v", name, err))
				continue
			}
			if u.IsAbs() {
				continue
			}
			target := name
			if u.Path != "" {
				target = path.Join(path.Dir(name), u.Path)
			}
			if why := r.missing(target, u.Fragment); why != "" {
				problems = append(problems, fmt.Sprintf("%s: %s: %s", name, link, why))
			}
		}
	}
	return problems
}

func TestCitations(t *testing.T) {
	verify(t, brokenCitations, map[string]string{
		"docs/a.md":   "# Top",
		"main.go":     "// See docs/a.md#top, docs/a.md#gone and ../docs/a.md.",
		"alerts.yaml": "description: see docs/b.md.",
		"Makefile":    "# https://example.org/docs/theirs.md",
	},
		"main.go: docs/a.md#gone: no such heading",
		"alerts.yaml: docs/b.md: no such file",
	)
}

var (
	citation = regexp.MustCompile(`(://\S*)?\b(docs/[\w/-]+\.md)(?:#([\w-]+))?`)
	// citing are the extensions of files that can cite a page. Scripts and makefiles may have none.
	citing = []string{"", ".cfg", ".conf", ".go", ".html", ".js", ".json", ".mk", ".py", ".service", ".sh", ".tpl", ".txt", ".yaml", ".yml"}
)

func brokenCitations(t *testing.T, r *repository) (problems []string) {
	for _, name := range r.files {
		built := name == "gopherwood" || strings.HasPrefix(name, "gopherwood-data/")
		if built || !slices.Contains(citing, path.Ext(name)) || path.Dir(name) == "internal/platform/test/doccheck" {
			continue
		}
		for line := range strings.Lines(string(r.read(t, name))) {
			if !strings.Contains(line, "docs/") {
				continue
			}
			for _, m := range citation.FindAllStringSubmatch(line, -1) {
				if why := r.missing(m[2], m[3]); why != "" && m[1] == "" {
					problems = append(problems, fmt.Sprintf("%s: %s: %s", name, m[0], why))
				}
			}
		}
	}
	return problems
}

// missing says why a file, or an anchor in a page, does not exist; "" if it does.
func (r *repository) missing(file, anchor string) string {
	if _, err := fs.Stat(r, file); err != nil {
		return "no such file"
	}
	if p := r.pages[file]; p != nil && anchor != "" && !p.anchors[anchor] {
		return "no such heading"
	}
	return ""
}
