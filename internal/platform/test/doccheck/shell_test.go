package doccheck

import (
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"gopherwood/internal/platform/test/testenv"
)

func TestShellExamples(t *testing.T) {
	testenv.NeedProgram(t, "bash")
	if exec.Command("bash", "-c", "((BASH_VERSINFO[0] >= 4))").Run() != nil {
		testenv.Missing(t, "bash 4 or newer, which reports unterminated here-documents")
	}
	verify(t, brokenShell, map[string]string{
		"good.md":    "´´´console\n$ for h in a b; do\n  echo $h; done\nit's output\n$ true\n´´´\n´´´\nit's a diagram\n´´´",
		"quote.md":   "1. Run:\n\n   ´´´sh\n   echo 'a\n   ´´´",
		"prompt.md":  "´´´\n$ true &&\noutput\n´´´",
		"heredoc.md": "´´´sh\ncat <<END\nEN\n´´´",
	},
		"quote.md:3: bash -n rejects the block",
		"prompt.md:1: bash -n rejects the block",
		"heredoc.md:1: bash -n rejects the block",
	)
}

func brokenShell(t *testing.T, r *repository) (problems []string) {
	for name, p := range r.pages {
		for _, b := range p.blocks {
			script := b.script()
			if script == "" {
				continue
			}
			bash := exec.Command("bash", "-n")
			bash.Stdin, bash.Env = strings.NewReader(script), []string{}
			out, err := bash.CombinedOutput()
			if exit := new(exec.ExitError); err != nil && !errors.As(err, &exit) {
				t.Fatal(err)
			}
			if err != nil || len(out) > 0 { // an unterminated here-document is only a warning
				t.Logf("%s:%d: %s", name, b.line, out)
				problems = append(problems, fmt.Sprintf("%s:%d: bash -n rejects the block", name, b.line))
			}
		}
	}
	return problems
}

// script returns the shell commands of a block, without prompts and output.
func (b block) script() string {
	prompted := strings.HasPrefix(b.code, "$ ") || strings.Contains(b.code, "\n$ ")
	shell := b.language == "sh" || b.language == "bash" || b.language == "shell"
	switch {
	case prompted && (shell || b.language == "" || b.language == "console"):
		return afterPrompts(b.code)
	case shell:
		return b.code
	}
	return ""
}

// afterPrompts keeps the lines with a prompt, and the indented lines that directly follow them.
func afterPrompts(transcript string) string {
	var script strings.Builder
	inCommand := false
	for line := range strings.Lines(transcript) {
		command, prompted := strings.CutPrefix(line, "$ ")
		if inCommand = prompted || inCommand && strings.HasPrefix(line, " "); inCommand {
			script.WriteString(command)
		}
	}
	return script.String()
}
