package doccheck

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const apiPage = "docs/reference/http-api.md"

var (
	// routers are the packages that declare routes of an admin port. The server's port serves only what the access
	// policies of adminserver list, which includes the console.
	routers = []string{"internal/coord/admin/adminserver", "internal/coord/discovery/feeds", "internal/ark/admin", "replica/admin"}
	// route matches a pattern of http.ServeMux or a documented route, without its end marker or query.
	route = regexp.MustCompile(`^((?:GET|POST|PUT|PATCH|DELETE) /\S*?)(?:\{\$\}|\?\S*)?$`)
)

func TestRoutes(t *testing.T) {
	verify(t, wrongRoutes, map[string]string{
		apiPage: "| Route |\n|---|\n| ´GET /´, ´GET /a/b?n=1´ |\n| ´GET /commands/x´ |\n| ´POST /gone´ |\n",
		"replica/admin/a.go": `package admin; const Prefix = "/a/"
			var routes = []string{"GET /{$}", "GET " + Prefix, "GET " + Prefix + "b", "POST " + Prefix + "b", "GET " + cfg.CommandURL + "/x"}`,
	},
		apiPage+": POST /a/b is not documented",
		apiPage+": POST /gone is not served",
	)
}

func wrongRoutes(t *testing.T, r *repository) (problems []string) {
	if r.pages[apiPage] == nil {
		t.Fatal(apiPage, "is missing")
	}
	var documented, served []string
	for _, c := range r.pages[apiPage].cells {
		documented = appendRoute(documented, c.code)
	}
	for _, dir := range routers {
		files := r.parse(t, func(name string) bool { return path.Dir(name) == dir })
		known := constantsIn(files)
		known["CommandURL"], known["commandURL"] = "/commands", "/commands" // a setting, with this default
		for _, s := range stringsIn(files, known) {
			served = appendRoute(served, s)
		}
	}
	for _, s := range served {
		covers := func(d string) bool { return d == s || strings.HasSuffix(s, "/") && strings.HasPrefix(d, s) }
		if !slices.ContainsFunc(documented, covers) {
			problems = append(problems, fmt.Sprintf("%s: %s is not documented", apiPage, s))
		}
	}
	for _, d := range documented {
		if !slices.Contains(served, d) {
			problems = append(problems, fmt.Sprintf("%s: %s is not served", apiPage, d))
		}
	}
	return problems
}

func appendRoute(routes []string, s string) []string {
	if m := route.FindStringSubmatch(s); m != nil && !slices.Contains(routes, m[1]) {
		return append(routes, m[1])
	}
	return routes
}
