// Package databasetest opens databases for tests.
package databasetest

import (
	"log/slog"
	"testing"

	"gopherwood/internal/ark/common/database"
	"gopherwood/internal/platform/vfs/vfstest"
)

// Open returns an empty database in memory, which is closed when the test ends. Closing waits for its snapshots, so
// the test must close its stores and views first: with defer, or with a later t.Cleanup.
func Open(t testing.TB) *database.DB {
	t.Helper()
	db, err := database.Open(database.Config{FS: vfstest.NewMem(1), Dir: "/" + database.DirName, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := db.Close(); err != nil {
			t.Error(err)
		}
	})
	return db
}
