package doccheck

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func TestQuotedMessages(t *testing.T) {
	verify(t, staleMessages, map[string]string{
		"a.md": "| Message | Remedy |\n|---|---|\n" +
			"| ´server … has no quorum´, ´the disk is full´ | ´not a message´ |\n" +
			"| ´server … has no leader´ | |\n| ´in a comment´ | |\n| ´in a test´ | |\n",
		"a.go":      `package a; var a, b = "server %d has no quorum", "the disk " + "is full" // in a comment`,
		"a_test.go": `package a; var c = "in a test"`,
	},
		`a.md: "has no leader" is in no string of the program`,
		`a.md: "in a comment" is in no string of the program`,
		`a.md: "in a test" is in no string of the program`,
	)
}

// notProgram are the directories whose strings match messages, and do not produce them.
var notProgram = []string{"e2e/", "deploy/", "internal/sim/", "internal/fakezk/"}

func staleMessages(t *testing.T, r *repository) (problems []string) {
	files := r.parse(t, func(name string) bool {
		return !slices.ContainsFunc(notProgram, func(dir string) bool { return strings.HasPrefix(name, dir) })
	})
	program := strings.Join(stringsIn(files, nil), "\n")
	for name, p := range r.pages {
		for _, c := range p.cells {
			if !strings.EqualFold(c.column, "message") {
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
