package doccheck

import (
	"bytes"
	"fmt"
	"strings"
	"unicode"

	"github.com/yuin/goldmark"
	"github.com/yuin/goldmark/ast"
	"github.com/yuin/goldmark/extension"
	table "github.com/yuin/goldmark/extension/ast"
	"github.com/yuin/goldmark/text"
)

// page is what the checks need of a Markdown file.
type page struct {
	anchors map[string]bool
	links   []string // destinations of links and images
	blocks  []block
	cells   []cell
}

// block is a fenced code block.
type block struct {
	language, code string
	line           int // of the opening fence
}

// cell is a code span in a table.
type cell struct{ column, code string }

func parsePage(source []byte) *page {
	p := &page{anchors: make(map[string]bool)}
	root := goldmark.New(goldmark.WithExtensions(extension.Table)).Parser().Parse(text.NewReader(source))
	walk(root, func(n ast.Node) {
		switch n := n.(type) {
		case *ast.Heading:
			p.addAnchor(plain(n, source))
		case *ast.Link:
			p.links = append(p.links, string(n.Destination))
		case *ast.Image:
			p.links = append(p.links, string(n.Destination))
		case *ast.FencedCodeBlock:
			if lines := n.Lines(); lines.Len() > 0 {
				line := bytes.Count(source[:lines.At(0).Start], []byte("\n"))
				p.blocks = append(p.blocks, block{string(n.Language(source)), string(lines.Value(source)), line})
			}
		case *table.TableRow:
			p.addCells(n, source)
		}
	})
	return p
}

// addAnchor follows GitHub: lower case, hyphens for spaces, no other punctuation, and a number after a repeated one.
func (p *page) addAnchor(heading string) {
	slug := strings.Map(func(r rune) rune {
		switch {
		case r == ' ':
			return '-'
		case r == '-' || r == '_' || unicode.IsLetter(r) || unicode.IsDigit(r):
			return unicode.ToLower(r)
		}
		return -1
	}, heading)
	anchor := slug
	for n := 1; p.anchors[anchor]; n++ {
		anchor = fmt.Sprintf("%s-%d", slug, n)
	}
	p.anchors[anchor] = true
}

func (p *page) addCells(row *table.TableRow, source []byte) {
	header := row.Parent().FirstChild().FirstChild()
	for c := row.FirstChild(); c != nil && header != nil; c, header = c.NextSibling(), header.NextSibling() {
		walk(c, func(n ast.Node) {
			if n.Kind() == ast.KindCodeSpan {
				p.cells = append(p.cells, cell{plain(header, source), plain(n, source)})
			}
		})
	}
}

// plain is the text of a node without its markup.
func plain(root ast.Node, source []byte) string {
	var b strings.Builder
	walk(root, func(n ast.Node) {
		if t, ok := n.(*ast.Text); ok {
			b.Write(t.Value(source))
		}
	})
	return b.String()
}

func walk(n ast.Node, visit func(ast.Node)) {
	visit(n)
	for c := n.FirstChild(); c != nil; c = c.NextSibling() {
		walk(c, visit)
	}
}
