package adminserver

import (
	"html/template"
	"net/http"
	"strings"
)

// index is the page at the admin port's root: what there is, for whoever types the address into a browser. Its links
// are relative, so that it works behind a proxy with a path of its own.
var index = template.Must(template.New("index").Parse(`<!DOCTYPE html>
<html lang="en">
<head><meta charset="utf-8"><title>Gopherwood</title></head>
<body>
<h1>Gopherwood</h1>
<p>Version {{.Version}}, {{.Mode}}.</p>
<ul>
<li><a href="healthz">healthz</a>: the process is running</li>
<li><a href="readyz">readyz</a>: the server is ready for requests, or why not</li>
<li><a href="metrics">metrics</a>: for Prometheus</li>
{{if .Services}}<li><a href="names">names</a>: registered services</li>
{{end}}<li><a href="{{.Commands}}">{{.Commands}}</a>: ZooKeeper's AdminServer. Read-only commands:
<ul>
{{range .Names}}<li><a href="{{$.Commands}}/{{.}}">{{.}}</a></li>
{{end}}</ul></li>
</ul>
</body>
</html>
`))

// serveIndex shows the page. It links to commands that a click does no harm with: those that only tell something, and
// ask for no identity.
func (o *Operator) serveIndex(w http.ResponseWriter, _ *http.Request) {
	page := struct {
		Version, Mode, Commands string
		Services                bool
		Names                   []string
	}{Services: o.cfg.More != nil, Version: o.cfg.Version, Mode: "not serving", Commands: strings.Trim(o.cfg.CommandURL, "/")}
	if !o.isSilent() {
		page.Mode = o.srv.Mode()
	}
	for _, c := range commands {
		if !c.post && c.action == 0 && !strings.HasSuffix(c.names[0], "_reset") && !strings.HasPrefix(c.names[0], "set_") {
			page.Names = append(page.Names, c.names[0])
		}
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.Header().Set("Content-Security-Policy", "default-src 'none'")
	_ = index.Execute(w, page) // the client may have gone
}
