package cliutil

import (
	"fmt"
	"io"
	"os"
	"strings"

	"golang.org/x/term"

	"gopherwood/internal/platform/textfile"
)

// maxPasswordLine bounds what sasl-user reads.
const maxPasswordLine = 4096

// ReadPassword reads a line, without showing it if somebody types it.
func ReadPassword(in io.Reader, prompt io.Writer) (string, error) {
	if f, ok := in.(*os.File); ok && term.IsTerminal(int(f.Fd())) {
		if _, err := fmt.Fprint(prompt, "password: "); err != nil {
			return "", err
		}
		b, err := term.ReadPassword(int(f.Fd()))
		fmt.Fprintln(prompt)
		return string(b), err
	}
	b, err := io.ReadAll(io.LimitReader(in, maxPasswordLine))
	if err != nil {
		return "", err
	}
	text, err := textfile.Clean(b)
	line, _, _ := strings.Cut(text, "\n")
	if err == nil {
		err = textfile.Check(line)
	}
	if err != nil {
		return "", Usagef("the password on standard input: %w", err)
	}
	if strings.TrimSpace(line) != line {
		fmt.Fprintln(prompt, "warning: the password has leading or trailing whitespace, which is kept; if that is a mistake, remove it and run this again")
	}
	return line, nil
}
