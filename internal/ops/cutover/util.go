package cutover

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Gone lists the servers that the operator declares gone for certain, as "2,3".
type Gone string

func (g Gone) has(id uint64) bool {
	return slices.Contains(strings.Split(string(g), ","), strconv.FormatUint(id, 10))
}

// UsageError is a missing or malformed option.
type UsageError struct{ error }

func usagef(format string, args ...any) error { return UsageError{fmt.Errorf(format, args...)} }

func indent(lines string) string {
	return "  " + strings.TrimSpace(strings.ReplaceAll(lines, "\n", "\n  ")) + "\n"
}

// sleep waits for d. It returns false if the context ends first.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}
