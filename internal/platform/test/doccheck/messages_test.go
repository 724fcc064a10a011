package doccheck

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestQuotedMessages(t *testing.T) {
	verify(t, staleMessages, map[string]string{
		"a.md": "| Message | Remedy |\n|---|---|\n" +
			"| ´server … has no quorum´, ´the disk is full´ | ´not a message´ |\n" +
			"| ´server … has no leader´ | |\n| ´in a comment´ | |\n| ´in a test´ | |\n",
		"b.md":            "| Message or metric |\n|---|\n| ´disk_up´, ´disk_down´, ´was not closed´, ´was not opened´ |\n",
		metricsPage:       "| Metric |\n|---|\n| ´disk_up{dir}´ |\n",
		"python/src/a.py": `warn("it was not closed")`,
		"a.go":            `package a; var a, b = "server %d has no quorum", "the disk " + "is full" // in a comment`,
		"a_test.go":       `package a; var c = "in a test"`,
	},
		`a.md: "has no leader" is in no string of the program`,
		`a.md: "in a comment" is in no string of the program`,
		`a.md: "in a test" is in no string of the program`,
		`b.md: "disk_down" is not a metric`,
		`b.md: "was not opened" is in no string of the program`,
	)
}

// notProgram are the directories whose strings match messages, and do not produce them.
var notProgram = []string{"e2e/", "deploy/", "internal/sim/", "internal/coord/fakezk/"}

// metricsPage is generated from the program's metrics, and a test of cmd/gopherwood keeps it current.
const metricsPage = "docs/reference/metrics.md"

var metricName = regexp.MustCompile(`^[a-z]+(_[a-z]+)+$`)

func (r *repository) hasMetric(name string) bool {
	return slices.ContainsFunc(r.pages[metricsPage].cells, func(c cell) bool {
		return strings.EqualFold(c.column, "metric") && (c.code == name || strings.HasPrefix(c.code, name+"{"))
	})
}

func staleMessages(t *testing.T, r *repository) (problems []string) {
	files := r.parse(t, func(name string) bool {
		return !slices.ContainsFunc(notProgram, func(dir string) bool { return strings.HasPrefix(name, dir) })
	})
	program := strings.Join(stringsIn(files, nil), "\n")
	for _, name := range r.files {
		if strings.HasPrefix(name, "python/src/") && strings.HasSuffix(name, ".py") {
			program += string(r.read(t, name))
		}
	}
	for name, p := range r.pages {
		for _, c := range p.cells {
			either := strings.EqualFold(c.column, "message or metric")
			if either && metricName.MatchString(c.code) {
				if !r.hasMetric(c.code) {
					problems = append(problems, fmt.Sprintf("%s: %q is not a metric", name, c.code))
				}
				continue
			}
			if !either && !strings.EqualFold(c.column, "message") {
				continue
			}
			for part := range strings.SplitSeq(c.code, "…") {
				if part = strings.TrimSpace(part); !strings.Contains(program, part) {
					problems = append(problems, fmt.Sprintf("%s: %q is in no string of the program", name, part))
				}
			}
		}
	}
	return problems
}
