package cliutil

import (
	"log/slog"
	"os"
)

// NewLogger writes to standard error.
func NewLogger(atLeast, format string) (*slog.Logger, error) {
	var level slog.Level
	if err := level.UnmarshalText([]byte(atLeast)); err != nil {
		return nil, Usagef("--log-level %q: give debug, info, warn or error", atLeast)
	}
	o := &slog.HandlerOptions{Level: level}
	switch format {
	case "text":
		return slog.New(slog.NewTextHandler(os.Stderr, o)), nil
	case "json":
		return slog.New(slog.NewJSONHandler(os.Stderr, o)), nil
	}
	return nil, Usagef("--log-format %q: give text or json", format)
}
