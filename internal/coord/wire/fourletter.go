package wire

import "strings"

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
