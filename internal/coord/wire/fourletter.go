package wire

import (
	"io"
	"strings"
)

// WordFields splits the answer to a four-letter word into names and values. The separator is ": " for srvr, a tab for
// mntr, and "=" for conf.
func WordFields(answer, separator string) map[string]string {
	fields := map[string]string{}
	for line := range strings.Lines(answer) {
		name, value, _ := strings.Cut(line, separator)
		fields[strings.TrimSpace(name)] = strings.TrimSpace(value)
	}
	return fields
}

// AskWord sends a four-letter word, and returns at most limit bytes of the answer.
func AskWord(server io.ReadWriter, word string, limit int64) (string, error) {
	if _, err := io.WriteString(server, word); err != nil {
		return "", err
	}
	answer, err := io.ReadAll(io.LimitReader(server, limit))
	if len(answer) == 0 {
		return "", err
	}
	return string(answer), nil // a reset after the answer is how some servers hang up
}
