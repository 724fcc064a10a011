// Package timetext writes times for people, and parses the forms that they type or paste into a command.
package timetext

import "time"

const layout = "2006-01-02 15:04:05.000"

// UTC is like "2026-01-02 14:30:05.120 UTC".
func UTC(t time.Time) string { return t.UTC().Format(layout) + " UTC" }

// Both is UTC followed by the local time in parentheses, unless the two are the same.
func Both(t time.Time) string {
	if _, offset := t.Local().Zone(); offset == 0 {
		return UTC(t)
	}
	return UTC(t) + " (" + t.Local().Format(layout+" MST") + ")"
}
