// Package board makes the Grafana dashboards out of tables of panels: panels.go for the coordination service, and
// ark.go. Each begins with the figures that the operator on call needs first, and their history.
//
// It knows no data source: a dashboard has a variable for it, beside job and instance.
package board

import (
	"encoding/json"
	"os"
	"strings"
)

// columns is the width of Grafana's grid.
const columns = 24

// panel is one of the board.
type panel struct {
	title   string
	about   string // what to make of it, shown beside the title
	unit    string // of Grafana's
	queries []query
	width   int
	bad     float64 // of a figure: it is red from here on, unless 0
	low     bool    // it is red below bad
}

// query is one of a panel, with the name of each series that it brings.
type query struct{ expr, legend string }

type row struct {
	title  string
	panels []panel
}

type object = map[string]any

var source = object{"type": "prometheus", "uid": "${datasource}"}

// Dashboard is the table of one dashboard.
type Dashboard struct {
	title, uid       string
	tags             []string
	instances        string // a metric that each server exports
	figures, history []panel
	rows             []row
}

// Gopherwood is the dashboard of the coordination service.
var Gopherwood = Dashboard{
	title: "Gopherwood", uid: "gopherwood", tags: []string{"gopherwood", "zookeeper"}, instances: "quorum_size",
	figures: figures, history: history, rows: rows,
}

// Write writes the dashboard to a file.
func (d *Dashboard) Write(file string) error {
	text, err := json.MarshalIndent(d.object(), "", " ")
	if err != nil {
		return err
	}
	return os.WriteFile(file, append(text, '\n'), 0o644)
}

func (d *Dashboard) object() object {
	g := &grid{}
	g.lay(d.figures, 4)
	g.lay(d.history, 7)
	for _, r := range d.rows {
		g.add(object{"type": "row", "title": r.title, "collapsed": false, "panels": []any{}}, columns, 1)
		g.lay(r.panels, 7)
	}
	return object{
		"title": d.title, "uid": d.uid, "tags": d.tags, "schemaVersion": 39, "editable": true,
		"graphTooltip": 1, "refresh": "30s", "time": object{"from": "now-1h", "to": "now"}, "timezone": "browser", "annotations": object{"list": []any{}}, "panels": g.panels,
		"templating": object{"list": []object{
			{"name": "datasource", "label": "Data source", "type": "datasource", "query": "prometheus"},
			variable("job", "Job", "label_values("+d.instances+", job)", object{}),
			variable("instance", "Instance", "label_values("+d.instances+`{job="$job"}, instance)`, object{
				"multi": true, "includeAll": true, "allValue": ".*", "current": object{"text": "All", "value": "$__all"},
			}),
		}},
	}
}

// variable is one whose values a query finds each time the board is opened.
func variable(name, label, query string, more object) object {
	v := object{"name": name, "label": label, "type": "query", "datasource": source, "definition": query, "query": query, "refresh": 1, "sort": 1}
	for key, value := range more {
		v[key] = value
	}
	return v
}

// grid lays panels out from left to right.
type grid struct {
	panels []object
	x, y   int // of the next one
	height int // of the line that it is in
}

func (g *grid) add(o object, width, height int) {
	if g.x+width > columns {
		g.x, g.y = 0, g.y+g.height
	}
	o["id"], o["gridPos"] = len(g.panels)+1, object{"x": g.x, "y": g.y, "w": width, "h": height}
	g.panels = append(g.panels, o)
	g.x, g.height = g.x+width, height
}

func (g *grid) lay(panels []panel, height int) {
	for i := range panels {
		p := &panels[i]
		o := object{"title": p.title, "description": p.about, "datasource": source, "targets": p.targets()}
		if p.width != 0 {
			p.figure(o)
			g.add(o, p.width, height)
			continue
		}
		o["type"] = "timeseries"
		o["fieldConfig"] = object{"defaults": object{"unit": p.unit, "min": 0, "custom": object{"fillOpacity": 10, "showPoints": "never"}}, "overrides": []any{}}
		o["options"] = object{"legend": object{"displayMode": "list", "placement": "bottom", "showLegend": true, "calcs": []any{}}, "tooltip": object{"mode": "multi", "sort": "desc"}}
		g.add(o, columns/3, height)
	}
	g.x, g.y, g.height = 0, g.y+g.height, 0
}

// figure makes a panel show the last value alone, in red if it is bad.
func (p *panel) figure(o object) {
	good, bad := "green", "red"
	if p.low {
		good, bad = bad, good
	}
	steps := []object{{"color": good, "value": nil}}
	if p.bad != 0 {
		steps = append(steps, object{"color": bad, "value": p.bad})
	}
	o["type"] = "stat"
	o["fieldConfig"] = object{"defaults": object{"unit": p.unit, "thresholds": object{"mode": "absolute", "steps": steps}}, "overrides": []any{}}
	mode := "value"
	if p.queries[0].legend != "" {
		mode = "value_and_name"
	}
	o["options"] = object{
		"colorMode": "background", "graphMode": "area", "justifyMode": "auto", "orientation": "auto", "textMode": mode,
		"reduceOptions": object{"calcs": []string{"lastNotNull"}, "fields": "", "values": false}, "showPercentChange": false, "wideLayout": true, "percentChangeColorMode": "standard",
	}
}

// targets are the queries. In the table an @ stands for the chosen servers, a # for the whole ensemble.
func (p *panel) targets() []object {
	var all []object
	for i, q := range p.queries {
		expr := strings.NewReplacer("@", `job="$job", instance=~"$instance"`, "#", `job="$job"`).Replace(q.expr)
		all = append(all, object{"refId": string(rune('A' + i)), "datasource": source, "expr": expr, "legendFormat": q.legend, "range": true, "editorMode": "code"})
	}
	return all
}
