package admin

import (
	"fmt"
	"strings"

	"gopherwood/internal/platform/member"
	"gopherwood/replica"
)

// exposition is a page in Prometheus's text format.
type exposition struct {
	strings.Builder
	service string // a label of every sample, unless it is empty
}

var labelEscaper = strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`)

func label(name string, value any) string {
	return name + `="` + labelEscaper.Replace(fmt.Sprint(value)) + `"`
}

func (e *exposition) describe(kind, name, help string) {
	fmt.Fprintf(e, "# HELP replica_%s %s\n# TYPE replica_%s %s\n", name, help, name, kind)
}

func (e *exposition) sample(name string, value any, labels ...string) {
	if e.service != "" {
		labels = append(labels, label("name", e.service))
	}
	if len(labels) > 0 {
		name += "{" + strings.Join(labels, ",") + "}"
	}
	fmt.Fprintf(e, "replica_%s %v\n", name, value)
}

func (e *exposition) one(kind, name, help string, value any) {
	e.describe(kind, name, help)
	e.sample(name, value)
}

func (e *exposition) members(name, help string, members []Member, value func(Member) any) {
	e.describe("gauge", "member_"+name, help)
	for _, m := range members {
		e.sample("member_"+name, value(m), label("server", member.Number(m.Server)), label("kind", m.Kind))
	}
}

func (e *exposition) histogram(name, help string, h replica.Histogram) {
	e.describe("histogram", name, help)
	for _, b := range h.Buckets {
		e.sample(name+"_bucket", b.Count, label("le", b.Limit.Seconds()))
	}
	e.sample(name+"_bucket", h.Count, label("le", "+Inf"))
	e.sample(name+"_sum", h.Seconds)
	e.sample(name+"_count", h.Count)
}
