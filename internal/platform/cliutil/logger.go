package cliutil

import (
	"log/slog"

	"gopherwood/internal/platform/logqueue"
)

// NewLogger writes to standard error through its queue, so a blocked reader does not block the caller.
func NewLogger(atLeast, format string) (*slog.Logger, error) {
	return NewLoggerWith(new(slog.LevelVar), atLeast, format)
}

// NewLoggerWith is NewLogger for a caller that may change the level later.
func NewLoggerWith(level *slog.LevelVar, atLeast, format string) (*slog.Logger, error) {
	if err := level.UnmarshalText([]byte(atLeast)); err != nil {
		return nil, Usagef("--log-level %q: give debug, info, warn or error", atLeast)
	}
	o := &slog.HandlerOptions{Level: level}
	switch format {
	case "text":
		return slog.New(slog.NewTextHandler(logqueue.Stderr, o)), nil
	case "json":
		logqueue.Stderr.UseJSON()
		return slog.New(slog.NewJSONHandler(logqueue.Stderr, o)), nil
	}
	return nil, Usagef("--log-format %q: give text or json", format)
}
