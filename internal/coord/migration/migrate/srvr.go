package migrate

import "strings"

// SrvrField returns the value after a key, such as "Mode: ", in a response to srvr; "" if it has none.
func SrvrField(text, key string) string {
	_, rest, _ := strings.Cut(text, key)
	line, _, _ := strings.Cut(rest, "\n")
	return strings.TrimSpace(line)
}
