package main

import (
	"errors"
	"fmt"
	"html"
	"slices"
	"strconv"
	"strings"
)

// The first row of the table of Ark on limited links, and the layout of its chart in pixels.
const (
	controlRow  = "Plain TCP"
	linkLabels  = 236
	linkPanel   = 144
	linkBar     = 100
	linkColumns = 4 // those of Ark
)

// drawLinks returns a bar for each workload and number of servers.
func drawLinks(page string) (string, error) {
	lines := strings.Split(page, "\n")
	at := slices.IndexFunc(lines, func(line string) bool { return slices.Index(cells(line), controlRow) == 0 })
	if at < 2 || len(cells(lines[at-2])) <= linkColumns {
		return "", errors.New("no table of servers begins with the row " + controlRow)
	}
	var bars strings.Builder
	line := func(format string, args ...any) { fmt.Fprintf(&bars, format+"\n", args...) }
	left := func(column int) int { return linkLabels + 12 + column*linkPanel }
	y := firstRow + rowHeight/2
	for column, servers := range cells(lines[at-2])[1 : 1+linkColumns] {
		line(`<text class="note" x="%d" y="%d">%s servers</text>`, left(column), y-10, html.EscapeString(servers))
	}
	for i := at; i < len(lines) && len(cells(lines[i])) > linkColumns; i, y = i+1, y+rowHeight {
		row, color := cells(lines[i]), 0
		if i == at {
			color = 1
		}
		line(`<text x="%d" y="%d" text-anchor="end">%s</text>`, linkLabels, y+barHeight-4, html.EscapeString(row[0]))
		for column, cell := range row[1 : 1+linkColumns] {
			median, _, _ := strings.Cut(cell, " ")
			if median == "" {
				continue
			}
			v, err := strconv.ParseFloat(median, 64)
			if err != nil {
				return "", fmt.Errorf("line %d: %w", i+1, err)
			}
			x := left(column)
			line(`<rect class="card" x="%d" y="%d" width="%d" height="%d"/>`, x, y, linkBar, barHeight)
			line(`<rect class="bar%d" x="%d" y="%d" width="%.1f" height="%d"/>`, color, x, y, v*linkBar, barHeight)
			line(`<text x="%d" y="%d">%s</text>`, x+linkBar+6, y+barHeight-4, median)
		}
	}
	const title = "Fraction of the servers' network capacity that Ark uses"
	line(`<text class="title" x="16" y="28">%s</text>`, title)
	line(`<text class="note" x="16" y="47">Measured on one machine, with rate-limited links</text>`)
	return frame(title, y+8) + bars.String() + "</svg>\n", nil
}
