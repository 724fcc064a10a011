package raftha

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"gopherwood/examples/fsmaster/core"
	"gopherwood/replica"
	"gopherwood/replica/replicatest"
)

func TestConforms(t *testing.T) {
	kinds := []core.Kind{core.Mkdir, core.Mkdir, core.Create, core.Create, core.Rename, core.Rename, core.Delete, core.SetAttr, core.AddBlock, core.Register, core.Heartbeat, core.Lose, core.Mount, core.Unmount, "nonsense"}
	replicatest.Test(t, replicatest.Kit{
		New: NewMachine,
		Command: func(r *rand.Rand) []byte {
			path := func() string {
				var b strings.Builder
				for range 1 + r.IntN(3) {
					fmt.Fprintf(&b, "/%c", 'a'+rune(r.IntN(6)))
				}
				return b.String()
			}
			op := core.Op{Kind: kinds[r.IntN(len(kinds))], Path: path(), To: path(), Parents: r.IntN(2) == 0, Recursive: r.IntN(4) == 0, Replace: r.IntN(2) == 0,
				Owner: "o", Attrs: map[string]string{path(): path(), path(): path()}, Addr: path(), Size: 1 + r.Int64N(1000), Worker: 1 + r.Uint64N(5), Since: 1 << 50, Term: 2 + r.Uint64N(2)}
			b := op.Append(nil)
			if r.IntN(50) == 0 { // what a client or a disk might make of it
				b[r.IntN(len(b))] ^= 1 << r.IntN(8)
			}
			return b
		},
		Seeds: 5,
	})
}

func startAlone(t *testing.T) *Master {
	t.Helper()
	m, err := Start(replica.Config{Dir: t.TempDir(), ServerID: 1, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = m.Close() })
	return m
}

// A stopped replica cannot confirm its state, so it serves only the reads that need no confirmation.
func TestReadAsksOnlyBeyondItsStaleness(t *testing.T) {
	m := startAlone(t)
	read := func(staleness time.Duration) error { return m.Read(t.Context(), staleness, func(*core.FS) {}) }
	if err := errors.Join(read(0), m.Close()); err != nil {
		t.Fatal(err)
	}
	for staleness, want := range map[time.Duration]error{0: replica.ErrClosed, 1: replica.ErrClosed, time.Hour: nil} {
		if err := read(staleness); !errors.Is(err, want) {
			t.Errorf("a read with a staleness of %v: %v, want %v", staleness, err, want)
		}
	}
}

func TestFinishedImportIsInASnapshot(t *testing.T) {
	m := startAlone(t)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	records := []core.Record{{Seq: 1, Op: core.Op{Kind: core.Create, Path: "/f"}}}
	if _, err := m.Do(ctx, core.Op{Kind: core.Import, Records: records}); err != nil {
		t.Fatal(err)
	}
	imported := m.Status().Applied
	if _, err := m.Do(ctx, core.Op{Kind: core.Imported}); err != nil {
		t.Fatal(err)
	}
	for m.Status().SnapshotIndex <= imported {
		if ctx.Err() != nil {
			t.Fatal("there is no snapshot")
		}
		time.Sleep(time.Millisecond)
	}
}
