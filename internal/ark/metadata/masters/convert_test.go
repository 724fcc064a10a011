package masters

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"testing"

	"gopherwood/internal/ark/common/codec"
	"gopherwood/internal/ark/common/codec/codectest"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/engine/replica"
	"gopherwood/internal/platform/poll"
	"gopherwood/internal/platform/vfs"
	"gopherwood/internal/platform/virtualtime"
)

// withoutDatabase is the state machine of a version that kept its state in snapshots.
type withoutDatabase struct{ snapshot []byte }

type snapshotView struct{ *bytes.Reader }

func (snapshotView) Close() {}

func (*withoutDatabase) Apply(replica.Command) any { return nil }

func (m *withoutDatabase) View() (replica.View, error) {
	return snapshotView{bytes.NewReader(m.snapshot)}, nil
}

func (m *withoutDatabase) Restore(r io.Reader) (err error) {
	m.snapshot, err = io.ReadAll(r)
	return err
}

func replicaConfig() replica.Config {
	return replica.Config{Dir: dataDir, ServerID: 1, Logger: slog.New(slog.DiscardHandler)}
}

// startOn starts a standalone metadata server, and waits until it has applied its log.
func startOn(fsys vfs.FS) (*Master, error) {
	cfg := replicaConfig()
	m, err := Start(Config{Replica: cfg, FS: fsys, Trash: -1, Dialer: &wire.Dialer{}, Logger: cfg.Logger})
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), poll.Timeout())
	defer cancel()
	if err := m.r.Sync(ctx); err != nil {
		return nil, errors.Join(err, m.Err(), m.Close())
	}
	return m, nil
}

// oldDirectory returns the disk of a version without a database: a snapshot, and then commands in the log.
func oldDirectory(t *testing.T, snapshot []byte, commands ...*wire.Command) *vfs.Mem {
	disk, cfg := vfs.NewMem(1), replicaConfig()
	cfg.FS = disk
	r, err := replica.Start(cfg, &withoutDatabase{snapshot})
	must(t, err)
	_, err = r.Do(t.Context(), []byte("in the snapshot"))
	must(t, errors.Join(err, r.Snapshot(t.Context())))
	for _, c := range commands {
		_, err = r.Do(t.Context(), codec.Append(nil, c))
		must(t, err)
	}
	must(t, errors.Join(r.Close(), disk.Remove(dataDir+"/local"), disk.SyncDir(dataDir))) // it names the test's type
	return disk
}

func TestConversionSurvivesPowerCuts(t *testing.T) {
	skipUnderRace(t)
	virtualtime.Test(t, func(t *testing.T) {
		const files = 20
		h := &history{State: newState(t)}
		h.do(&wire.Command{Op: wire.OpBootstrap, ID: 5})
		session := h.do(&wire.Command{Op: wire.OpOpenSession}).Session
		for i := range files {
			a, err := h.names.Make(1, namespace.Root, fmt.Sprint(i), namespace.Attr{Layout: namespace.Layout{ChunkBytes: ChunkBytes, Stripe: 1}})
			must(t, err)
			h.written().Add(a.ID, namespace.Range{Start: int64(i), End: 100})
		}
		old := oldDirectory(t, parts(t, h.State), &wire.Command{Op: wire.OpMkdir, Session: session, Seq: 1, Path: "/logged"})
		for step, cut := int64(0), true; cut; step += 2 {
			disk := old.Crash(nil)
			disk.CutPower(step)
			m, err := startOn(disk)
			if err == nil {
				err = m.Shutdown(t.Context())
			}
			_, off := disk.List(dataDir)
			if cut = off != nil; !cut {
				must(t, err)
			}
			if m, err = startOn(disk.Crash(nil)); err != nil {
				t.Fatalf("after a cut at step %d: %v", step, err)
			}
			v := m.state.read()
			names, ranges := v.answer(&wire.Query{Path: "/", List: true, Count: 99}).Names, v.written().Len()
			v.release()
			if must(t, m.Close()); len(names) != files+1 || ranges != files {
				t.Fatalf("after a cut at step %d: %q with %d ranges", step, names, ranges)
			}
		}
	})
}

func TestFailedVerificationKeepsTheSnapshot(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		snapshot := parts(t, newState(t))
		snapshot = codec.Append(snapshot, namespace.Part{Removed: &namespace.Removed{ID: 9}}) // no inode can hold it
		disk := oldDirectory(t, snapshot)
		before := snapshotFiles(t, disk)
		for range 2 {
			if m, err := startOn(disk); err == nil {
				t.Error("it starts", m.Close())
			} else if !strings.Contains(err.Error(), "the snapshot is kept") {
				t.Error(err)
			}
		}
		if after := snapshotFiles(t, disk); len(before) == 0 || !slices.Equal(after, before) {
			t.Errorf("the snapshots were %q, and are %q", before, after)
		}
	})
}

func snapshotFiles(t *testing.T, fsys vfs.FS) (contents []string) {
	names, err := fsys.List(dataDir + "/log")
	must(t, err)
	for _, name := range names {
		if strings.HasSuffix(name, ".snap") {
			b, err := vfs.ReadFile(fsys, dataDir+"/log/"+name, 1<<20)
			must(t, err)
			contents = append(contents, string(b))
		}
	}
	return contents
}

// parts returns a snapshot that lists the parts of the namespace, as formats below dumpFormat do.
func parts(t *testing.T, s *State) []byte {
	out, b := beginSnapshotOfLevel(t, s)
	must(t, writeParts(s.names, out.Write))
	return b.Bytes()
}

// snapshotOfLevel returns the snapshot that a version writes whose highest feature level is the state's.
func snapshotOfLevel(t *testing.T, s *State) []byte {
	switch {
	case s.cluster.Level >= topology.MinLevel:
		return codectest.Snapshot(t, s)
	case s.cluster.Level < levelDatabase:
		return parts(t, s)
	}
	out, b := beginSnapshotOfLevel(t, s)
	must(t, s.names.Dump(out))
	return b.Bytes()
}

func beginSnapshotOfLevel(t *testing.T, s *State) (*codec.Writer, *bytes.Buffer) {
	h, b := s.header(), &bytes.Buffer{}
	h.Format = int(s.cluster.Level) + 1
	out := &codec.Writer{W: b}
	must(t, out.Write(h))
	for _, id := range slices.Sorted(maps.Keys(s.sessions)) {
		must(t, out.Write(s.sessions[id]))
	}
	return out, b
}
