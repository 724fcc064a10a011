package main

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

var (
	// shellToken is a comment, an operator, or a word with its quotes.
	shellToken = regexp.MustCompile(`#.*|\d*[<>]+&?|[|&;()]+|(?:'[^']*'|"(?:[^"\\]|\\.)*"|[^\s|&;()<>])+`)
	// commandPrefix matches what may precede a program's name: prompts, assignments, wrappers and shell keywords.
	commandPrefix = regexp.MustCompile(`^(\w+=.*|\$|--|sudo|exec|time|env|do|then|if|while|until|!)$`)
	fencedBlock   = regexp.MustCompile("(?ms)^ *```(\\w*)[^\n]*\n(.*?)^ *```")
)

// invocations returns the arguments of each gopherwood command in a shell script.
func invocations(script string) (all [][]string) {
	for line := range strings.Lines(strings.ReplaceAll(script, "\\\n", " ")) {
		words := shellToken.FindAllString(line, -1)
		for i, word := range words {
			asUser := i > 2 && words[i-2] == "-u" // sudo -u USER
			begins := i == 0 || asUser || commandPrefix.MatchString(words[i-1]) || strings.ContainsAny(words[i-1][:1], "|&;(")
			if !begins || word != "gopherwood" && word != "./gopherwood" {
				continue
			}
			args := slices.Clone(words[i+1:])
			if end := slices.IndexFunc(args, endsCommand); end >= 0 {
				args = args[:end]
			}
			for k := range args {
				args[k] = strings.Trim(args[k], `"'`)
			}
			all = append(all, args)
		}
	}
	return all
}

func endsCommand(word string) bool {
	return strings.ContainsAny(word[:1], "#|&;()<>") || strings.HasPrefix(word, "2>") || strings.HasPrefix(word, "1>")
}

// resolve finds the command of a command line, and checks that it and its flags exist. Values may be placeholders.
func resolve(root *cobra.Command, args []string) (*cobra.Command, error) {
	cmd, rest, err := root.Find(args)
	if err != nil || cmd.DisableFlagParsing {
		return cmd, err
	}
	cmd.InitDefaultHelpFlag()
	cmd.InitDefaultVersionFlag()
	if err := cmd.Flags().ParseAll(rest, func(*pflag.Flag, string) error { return nil }); err != nil {
		return cmd, err
	}
	if rest = cmd.Flags().Args(); cmd.HasSubCommands() && !strings.Contains(cmd.Use, " ") && len(rest) > 0 && rest[0] != strings.ToUpper(rest[0]) {
		return cmd, fmt.Errorf("unknown command %q", rest[0])
	}
	return cmd, nil
}

func TestCommandLineChecker(t *testing.T) {
	for script, want := range map[string]string{
		"gopherwood get /a --json # --no":                           "",
		"gopherwood lock /l -- ls --no":                             "",
		"gopherwood set /a '--x | y' --version=$V":                  "unknown flag",
		"gopherwood ls / 2>&1 | grep --no":                          "",
		"$ A=1 ./gopherwood cluster nosuch":                         "unknown command",
		"x=$(gopherwood get \\\n --no)":                             "unknown flag",
		"sudo -u gopherwood gopherwood nosuch":                      "unknown command",
		"kubectl exec pod -- gopherwood status --no":                "unknown flag",
		"systemctl restart gopherwood --no; chown gopherwood /data": "",
	} {
		got := ""
		for _, args := range invocations(script) {
			if _, err := resolve(newRootCmd(), args); err != nil {
				got = err.Error()
			}
		}
		if !strings.HasPrefix(got, want) || want == "" && got != "" {
			t.Errorf("%s: %q, want %q", script, got, want)
		}
	}
}

// TestDocumentedCommands checks every gopherwood command in the shell blocks of the Markdown pages.
func TestDocumentedCommands(t *testing.T) {
	root, checked := newRootCmd(), 0
	err := filepath.WalkDir("../..", func(path string, e fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case e.IsDir() && path != "../.." && (strings.HasPrefix(e.Name(), ".") || e.Name() == "dist" || e.Name() == "node_modules"):
			return fs.SkipDir
		case filepath.Ext(path) != ".md":
			return nil
		}
		text, err := os.ReadFile(path)
		for _, block := range fencedBlock.FindAllStringSubmatch(string(text), -1) {
			if !slices.Contains([]string{"", "sh", "bash", "shell", "console"}, block[1]) {
				continue
			}
			for _, args := range invocations(block[2]) {
				checked++
				if _, err := resolve(root, args); err != nil {
					t.Errorf("%s: gopherwood %s: %v", path, strings.Join(args, " "), err)
				}
			}
		}
		return err
	})
	if err != nil || checked == 0 {
		t.Fatalf("checked %d commands: %v", checked, err)
	}
}
