package state_test

import (
	"bytes"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"

	"gopherwood/internal/ark/common/codec"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/masters/masterstest"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/ark/metadata/state"
	"gopherwood/internal/engine/replica"
	"gopherwood/internal/platform/test/poll"
	"gopherwood/internal/platform/test/virtualtime"
	"gopherwood/internal/platform/vfs"
	"gopherwood/internal/platform/vfs/vfstest"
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

// oldDirectory returns the disk of a version without a database: a snapshot, and then commands in the log.
func oldDirectory(t *testing.T, snapshot []byte, commands ...*wire.Command) *vfstest.Mem {
	disk, cfg := vfstest.NewMem(1), masterstest.ReplicaConfig()
	cfg.FS = disk
	r, err := replica.Start(cfg, &withoutDatabase{snapshot})
	must(t, err)
	_, err = r.Do(t.Context(), []byte("in the snapshot"))
	must(t, errors.Join(err, r.Snapshot(t.Context())))
	for _, c := range commands {
		_, err = r.Do(t.Context(), codec.Append(nil, c))
		must(t, err)
	}
	must(t, errors.Join(r.Close(), disk.Remove(masterstest.Dir+"/local"), disk.SyncDir(masterstest.Dir))) // it names the test's type
	return disk
}

func TestConversionSurvivesPowerCuts(t *testing.T) {
	state.SkipUnderRace(t)
	virtualtime.Test(t, func(t *testing.T) {
		const files = 20
		snapshot, session := state.OldSnapshot(t, files)
		old := oldDirectory(t, snapshot, &wire.Command{Op: wire.OpMkdir, Session: session, Seq: 1, Path: "/logged"})
		for step, cut := int64(0), true; cut; step += 2 {
			disk := old.Crash(nil)
			disk.CutPower(step)
			m, err := masterstest.StartOn(disk)
			if err == nil {
				err = m.Shutdown(t.Context())
			}
			_, off := disk.List(masterstest.Dir)
			if cut = off != nil; !cut {
				must(t, err)
			}
			if m, err = masterstest.StartOn(disk.Crash(nil)); err != nil {
				t.Fatalf("after a cut at step %d: %v", step, err)
			}
			v := m.State().Read()
			listed, _ := m.State().Query(&wire.Query{Path: "/", List: true, Count: 99})
			names, ranges := listed.Names, namespace.WrittenOf(v.Names()).Len()
			v.Release()
			if must(t, m.Close()); len(names) != files+1 || ranges != files {
				t.Fatalf("after a cut at step %d: %q with %d ranges", step, names, ranges)
			}
		}
	})
}

func TestFailedVerificationKeepsTheSnapshot(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		snapshot := state.Parts(t, state.NewEmpty(t))
		snapshot = codec.Append(snapshot, namespace.Part{Removed: &namespace.Removed{ID: 9}}) // no inode can hold it
		disk := oldDirectory(t, snapshot)
		before := snapshotFiles(t, disk)
		for range 2 {
			if m, err := masterstest.StartOn(disk); err == nil {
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
	names, err := fsys.List(masterstest.Dir + "/log")
	must(t, err)
	for _, name := range names {
		if strings.HasSuffix(name, ".snap") {
			b, err := vfs.ReadFile(fsys, masterstest.Dir+"/log/"+name, 1<<20)
			must(t, err)
			contents = append(contents, string(b))
		}
	}
	return contents
}

// TestOldLevelRisesWithoutTheOtherServers: server 2 has the only replica, and never returns.
func TestOldLevelRisesWithoutTheOtherServers(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		m, err := masterstest.StartOn(oldDirectory(t, state.Parts(t, state.NewEmpty(t)),
			&wire.Command{Op: wire.OpBootstrap, ID: 5},
			&wire.Command{Op: wire.OpRegisterServer, Server: &topology.Server{ID: 2, Disks: []uint64{0}}},
			&wire.Command{Op: wire.OpCreateTables, Chains: [][]topology.Slot{{topology.SlotOf(2, 0)}}},
		))
		must(t, err)
		defer m.Close()
		poll.Until(t, "the next level waits for server 2", func() bool {
			s := m.Status()
			if s != nil && s.Cluster.Level != topology.MinLevel {
				t.Fatalf("a leader works at level %d", s.Cluster.Level)
			}
			return s != nil && slices.Equal(s.UpgradeWaits, []uint16{2})
		})
	})
}

// TestFailedDatabaseAnswersNothing: its files would seem to be absent.
func TestFailedDatabaseAnswersNothing(t *testing.T) {
	for name, fail := range state.DatabaseFailures(t) {
		for kind, request := range map[wire.Kind]any{
			wire.KindQuery:   &wire.Query{Path: "/", POSIX: true},
			wire.KindLookups: &wire.LookupsRequest{Queries: []*wire.Query{{Path: "/", POSIX: true}}},
		} {
			m, link := masterstest.Start(t)
			if masterstest.Code(t, link, wire.KindCommand, &wire.Command{Op: wire.OpOpenSession, Client: &wire.ClientInfo{}}) != 99 ||
				masterstest.Code(t, link, kind, request) != 99 {
				t.Fatalf("request %d is refused by a healthy server", kind)
			}
			fail(m.State())
			if got := masterstest.Code(t, link, kind, request); got != wire.NotReady {
				t.Errorf("a failure %s %d: code %d", name, kind, got)
			}
		}
	}
}

var must = state.Must
