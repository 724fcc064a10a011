// Package manual reads the commands of the pages in docs, so that tests can run them as printed.
package manual

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"gopherwood/e2e/internal/ensemble"
)

var fence = regexp.MustCompile("\n *```")

// Step is a command with the output that the page shows for it, or the text of a block without commands.
type Step struct{ Command, Output, Text string }

// Steps returns the code blocks of a section, from its heading, such as "## Install", to the next "## ". In a block,
// "$ " begins a command, which continues after a trailing backslash.
func Steps(t testing.TB, page, heading string) (all []Step) {
	t.Helper()
	root, err := ensemble.Root()
	if err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(filepath.Join(root, "docs", page))
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut("\n"+string(text), "\n"+heading+"\n")
	section, _, _ = strings.Cut(section, "\n## ")
	for i, block := range fence.Split(section, -1) {
		if i%2 == 1 {
			_, block, _ = strings.Cut(block, "\n") // the language
			all = append(all, parse(block+"\n")...)
		}
	}
	if len(all) == 0 {
		t.Fatalf("%s has no code under %q", page, heading)
	}
	return all
}

func parse(block string) (all []Step) {
	if !strings.HasPrefix(block, "$ ") {
		return []Step{{Text: block}}
	}
	for line := range strings.Lines(strings.ReplaceAll(block, "\\\n", "")) {
		if command, ok := strings.CutPrefix(line, "$ "); ok {
			all = append(all, Step{Command: strings.TrimSpace(command)})
		} else {
			all[len(all)-1].Output += line
		}
	}
	return all
}
