package main

import (
	"fmt"
	"html"
	"strings"
)

// The layout, in pixels.
const (
	width      = 820
	labelsEnd  = 190 // right edge of the workloads' names
	firstPanel = 202
	panelWidth = 306
	longestBar = 250
	firstRow   = 66
	rowHeight  = 28
	barHeight  = 18
	footer     = 34
)

// The chart has an opaque background because a page's theme need not be the one that the browser reports.
const style = `<style>
text { font: 13px system-ui, sans-serif; fill: #24201c } .title { font-size: 15px; font-weight: 600 } .note { fill: #6a625a }
.card { fill: #fff; stroke: #e4ded7 } .bar0 { fill: #c9803a } .bar1 { fill: #5a9bd3 } .baseline { stroke: #24201c; stroke-dasharray: 3 3 }
@media (prefers-color-scheme: dark) {
text { fill: #ece6df } .note { fill: #a79d92 } .card { fill: #211e1b; stroke: #38332e } .baseline { stroke: #ece6df }
}
</style>
`

// frame returns the beginning of a chart.
func frame(title string, height int) string {
	const head = `<svg xmlns="http://www.w3.org/2000/svg" width="%d" height="%d" viewBox="0 0 %[1]d %[2]d" role="img">
<!-- Generated from %s by scripts/benchmark-chart. Do not edit. -->
<title>%s</title>
%s<rect class="card" x="0.5" y="0.5" width="%d" height="%d" rx="8"/>
`
	return fmt.Sprintf(head, width, height, pagePath, title, style, width-1, height-1)
}

// draw returns two bar charts side by side, on the same linear scale.
func draw(results []result) string {
	most := 1.0
	for _, r := range results {
		most = max(most, r.cpu.value, r.throughput.value)
	}
	scale, bottom := longestBar/most, firstRow+rowHeight*len(results)
	var b strings.Builder
	line := func(format string, args ...any) { fmt.Fprintf(&b, format+"\n", args...) }
	b.WriteString(frame("CPU time per operation and throughput of Gopherwood, relative to ZooKeeper", bottom+footer))
	for row, r := range results {
		y := firstRow + row*rowHeight
		line(`<text x="%d" y="%d" text-anchor="end">%s</text>`, labelsEnd, y+barHeight-4, html.EscapeString(r.workload))
		for panel, v := range []ratio{r.cpu, r.throughput} {
			x := firstPanel + panel*panelWidth
			line(`<rect class="bar%d" x="%d" y="%d" width="%.1f" height="%d"/>`, panel, x, y, v.value*scale, barHeight)
			line(`<text x="%.1f" y="%d">%s×</text>`, float64(x)+max(1, v.value)*scale+6, y+barHeight-4, v.text)
		}
	}
	for panel, heading := range [][2]string{{"CPU time per operation", "times less than ZooKeeper"}, {"Throughput", "times that of ZooKeeper"}} {
		x := firstPanel + panel*panelWidth
		line(`<text class="title" x="%d" y="30">%s</text>`, x, heading[0])
		line(`<text class="note" x="%d" y="49">%s</text>`, x, heading[1])
		line(`<path class="baseline" d="M%.1f %dV%d"/>`, float64(x)+scale, firstRow-6, bottom+2)
		line(`<text class="note" x="%.1f" y="%d">1× = ZooKeeper</text>`, float64(x)+scale-6, bottom+17)
	}
	line(`</svg>`)
	return b.String()
}
