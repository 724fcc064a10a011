package replica_test

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"sync/atomic"
	"testing"
	"time"

	"gopherwood/internal/platform/test/poll"
	"gopherwood/replica"
	"gopherwood/replica/replicatest"
)

// tally counts commands. Its Restore waits until loadable is closed.
type tally struct {
	t        *testing.T
	count    atomic.Uint64
	loadable <-chan struct{}
	loading  atomic.Bool
}

func (m *tally) Apply(replica.Command) any { return m.count.Add(1) }

func (m *tally) View() (replica.View, error) { return tallyView(m.count.Load()), nil }

func (m *tally) Restore(r io.Reader) error {
	m.loading.Store(true)
	defer m.loading.Store(false)
	select {
	case <-m.loadable:
	case <-m.t.Context().Done():
	}
	var count uint64
	err := binary.Read(r, binary.LittleEndian, &count)
	m.count.Store(count)
	return err
}

func (m *tally) called(method string) {
	if m.loading.Load() {
		m.t.Errorf("%s is called while the state is being loaded", method)
	}
}

func (m *tally) BeginBatch()                           { m.called("BeginBatch") }
func (m *tally) EndBatch()                             {}
func (m *tally) Tick(int64)                            { m.called("Tick") }
func (m *tally) LeaderChanged(replica.Leadership)      { m.called("LeaderChanged") }
func (m *tally) MembersChanged([]replica.Member, bool) { m.called("MembersChanged") }

type tallyView uint64

func (v tallyView) WriteTo(w io.Writer) (int64, error) {
	return 8, binary.Write(w, binary.LittleEndian, uint64(v))
}

func (tallyView) Close() {}

func bounded(t *testing.T, limit time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	t.Cleanup(cancel)
	return ctx
}

func wantCount(t *testing.T, r *replica.Replica, want uint64) {
	t.Helper()
	if got, err := r.Do(bounded(t, poll.Timeout()), nil); got != want {
		t.Fatalf("server %d counts %v, want %d: %v", r.ServerID(), got, want, err)
	}
}

// After a restart of all, the one member that has loaded its state serves, even if its log is the shortest.
func TestOneLoadedMemberServes(t *testing.T) {
	for name, async := range map[string]bool{"on the loop": false, "async": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			open, late := make(chan struct{}), make(chan struct{})
			close(open)
			c := replicatest.NewCluster(t, 3, func(cfg replica.Config, _ string) (*replica.Replica, error) {
				cfg.AsyncApply = async
				if cfg.ServerID == 3 {
					return replica.Start(cfg, &tally{t: t, loadable: open})
				}
				return replica.Start(cfg, &tally{t: t, loadable: late})
			})
			for id := range uint16(3) {
				wantCount(t, c.Member(id+1), uint64(id+1))
				if err := c.Member(id + 1).Snapshot(t.Context()); err != nil {
					t.Fatal(err)
				}
			}
			c.Stop(3)
			wantCount(t, c.Member(1), 4)
			c.Restart(1, 2)
			c.Start(3)
			wantCount(t, c.Member(3), 5)
			wantCount(t, c.Member(3), 6)
			for _, id := range []uint16{1, 2} {
				err := c.Member(id).Sync(bounded(t, 50*time.Millisecond))
				if role := c.Member(id).Status().Role; role != "loading" || !errors.Is(err, context.DeadlineExceeded) {
					t.Errorf("server %d has the role %s, and Sync returns %v", id, role, err)
				}
			}
			close(late)
			wantCount(t, c.Member(1), 7)
			wantCount(t, c.Member(2), 8)
		})
	}
}

// With or without the lease, on all members or on some, a read on the leader sees every acknowledged command, also while
// the leader is being replaced.
func TestSyncIsLinearizableWithReadLease(t *testing.T) {
	for name, leasing := range map[string]uint16{"all": 3, "some": 2} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			machines, open := map[uint16]*tally{}, make(chan struct{})
			close(open)
			c := replicatest.NewCluster(t, 3, func(cfg replica.Config, _ string) (*replica.Replica, error) {
				cfg.ReadLease, cfg.AsyncApply = cfg.ServerID <= leasing, cfg.ServerID == 1
				cfg.BatchAppends = name == "all"
				machines[cfg.ServerID] = &tally{t: t, loadable: open}
				return replica.Start(cfg, machines[cfg.ServerID])
			})
			var acknowledged atomic.Uint64
			ctx, cancel := context.WithCancel(t.Context())
			done := make(chan struct{})
			for id, m := range machines {
				r := c.Member(id)
				go func() {
					defer func() { done <- struct{}{} }()
					for want := uint64(0); r.Sync(ctx) == nil && ctx.Err() == nil; want = acknowledged.Load() {
						if got := m.count.Load(); got < want {
							t.Errorf("server %d reads %d after %d was acknowledged", id, got, want)
						}
					}
				}()
			}
			for i := range uint64(200) {
				wantCount(t, c.Member(uint16(i%3+1)), i+1)
				acknowledged.Store(i + 1)
				if i%20 == 19 {
					_ = c.Member(c.Leader()).TransferLeadership(bounded(t, poll.Timeout()))
				}
			}
			cancel()
			for range machines {
				<-done
			}
			leader := c.Leader()
			c.Isolate(leader)
			wantCount(t, c.Member(leader%3+1), 201)
			if err := c.Member(leader).Sync(bounded(t, 50*time.Millisecond)); err == nil {
				t.Error("the former leader serves a read")
			}
		})
	}
}
