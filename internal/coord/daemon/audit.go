package daemon

import (
	"log/slog"
	"path/filepath"

	"gopherwood/internal/coord/server/audit"
	"gopherwood/internal/platform/shutdown"
	"gopherwood/internal/platform/vfs"
)

// openAudit opens the audit log, if one is asked for, and notes the start; nil if none is.
func openAudit(name, dataDir string, maxBytes int64, log *slog.Logger) (*audit.Log, error) {
	if name == "" {
		return nil, nil
	}
	if filepath.Dir(name) == filepath.Clean(dataDir) {
		_ = vfs.OS().MkdirAll(dataDir) // at the first start; if that fails, Open says why
	}
	l, err := audit.Open(name, maxBytes, log)
	if err != nil {
		return nil, &SetupError{Part: PartAuditLog, Err: err}
	}
	log.Info("audit log enabled", "file", name)
	l.Add(&audit.Event{User: audit.ServerUser(), Operation: audit.OpStart, Result: audit.Success})
	return l, nil
}

// closeAudit notes the stop. It waits a bounded time for the last entries, as the file may be a blocked pipe.
func closeAudit(l *audit.Log, log *slog.Logger) {
	l.Add(&audit.Event{User: audit.ServerUser(), Operation: audit.OpStop, Result: audit.Invoked})
	if err := shutdown.CloseWithin(shutdown.CloseTimeout, l.Close); err != nil {
		log.Error("cannot close the audit log; its last entries may be lost", "error", err)
	}
}
