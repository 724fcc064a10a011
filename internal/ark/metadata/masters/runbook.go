package masters

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
)

// The remedies of package replica name the command that recovers other services.
const (
	genericRecover = "cluster recover"
	arkRecover     = `. For Ark, run "gopherwood ark recover" with the server's --data-dir and --disk ` +
		`in place of "cluster recover"`
)

// withRunbook completes an error of package replica.
func withRunbook(err error) error {
	if err == nil || !strings.Contains(err.Error(), genericRecover) {
		return err
	}
	return fmt.Errorf("%w%s", err, arkRecover)
}

// runbookHandler completes the log messages of package replica.
type runbookHandler struct{ slog.Handler }

func (h runbookHandler) Handle(ctx context.Context, r slog.Record) error {
	if strings.Contains(r.Message, genericRecover) {
		r.Message += arkRecover
	}
	return h.Handler.Handle(ctx, r)
}

func (h runbookHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return runbookHandler{h.Handler.WithAttrs(attrs)}
}

func (h runbookHandler) WithGroup(name string) slog.Handler {
	return runbookHandler{h.Handler.WithGroup(name)}
}
