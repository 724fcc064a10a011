package server

import (
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"gopherwood/history/change"
	"gopherwood/internal/coord/admission"
	"gopherwood/internal/coord/wire"
	"gopherwood/internal/engine/replica"
	"gopherwood/internal/platform/member"
	"gopherwood/internal/platform/memlimit"
	"gopherwood/internal/platform/test/poll"
	"gopherwood/internal/platform/test/virtualtime"
	"gopherwood/zk"
)

const (
	fakeHeap = 1 << 30
	fakeRoom = 10_000 // a limit for the data, which filler exceeds
)

var filler = strings.Repeat("x", 2*fakeRoom)

// fakeMemory is a MemoryLimit that a test sets.
type fakeMemory struct{ data, live, limit atomic.Int64 }

func (m *fakeMemory) Live() int64 { return m.live.Load() }

func (m *fakeMemory) Plan() memlimit.Plan {
	if limit := m.limit.Load(); limit != 0 {
		return memlimit.PlanFor(limit)
	}
	if data := m.data.Load(); data != 0 {
		return memlimit.Plan{Limit: 4 * fakeHeap, Runtime: 2 * fakeHeap, Heap: fakeHeap, Data: data}
	}
	return memlimit.Plan{}
}

// withMemory starts a server for each limit on the data; 0 is none. The fourth server is an observer.
func withMemory(t *testing.T, limits ...int64) (*ensemble, []*fakeMemory) {
	var memories []*fakeMemory
	var members []replica.Member
	e := newEnsemble(t, len(limits), func(c *Config) {
		m := &fakeMemory{}
		m.data.Store(limits[c.ID-1])
		c.Memory, memories = m, append(memories, m)
		members = append(members, replica.Member{RaftID: member.MakeID(uint16(c.ID), 1), ServerID: uint16(c.ID), Learner: c.ID == 4, Observer: c.ID == 4})
	})
	e.do(func() {
		for _, m := range e.members {
			m.server.MembersChanged(members, false)
		}
	})
	e.measure()
	return e, memories
}

// measure lets every server look at its memory, and delivers the reports.
func (e *ensemble) measure() {
	e.tick(e.timeMs - 1_000_000 + 1)
	e.quiet()
}

func (e *ensemble) memoryOf(i int) admission.MemoryStatus {
	return e.members[i].server.Memory().Status()
}

func deleteReq(path string) record { return &wire.Op{Type: zk.OpDelete, Path: path, Version: -1} }

func TestMemoryFullRefusesOnlyGrowth(t *testing.T) {
	e, _ := withMemory(t, fakeRoom)
	c := e.client(0)
	c.create("/a", "four", zk.ModePersistent)
	c.create("/b", "", zk.ModePersistent)
	c.create("/filler", filler, zk.ModePersistent)
	e.quiet()
	const refused = zk.ErrQuotaExceeded
	check := wire.Op{Type: zk.OpCheck, Path: "/a", Version: -1}
	set := func(data string) wire.Op {
		return wire.Op{Type: zk.OpSetData, Path: "/a", Data: []byte(data), Version: -1}
	}
	steps := []struct {
		op      zk.OpCode
		request record
		want    zk.Code
		results []zk.Code // of a multi
	}{
		{zk.OpSetData, setReq("/a", "same"), zk.OK, nil},
		{zk.OpCreate, createReq("/new", "x", zk.ModePersistent), refused, nil},
		{zk.OpGetData, &wire.ReadRequest{Path: "/a"}, zk.OK, nil},
		{zk.OpSetData, setReq("/a", "longer"), refused, nil},
		{zk.OpSetACL, &wire.Op{Type: zk.OpSetACL, Path: "/a", ACL: zk.OpenACL(), Version: -1}, zk.OK, nil},
		{zk.OpCreate2, createReq("/new", filler, zk.ModeEphemeral), refused, nil},
		{zk.OpCreateContainer, createReq("/new", filler, zk.ModeContainer), refused, nil},
		{zk.OpCreate, createReq("/a", "", zk.ModePersistent), zk.ErrNodeExists, nil},
		{zk.OpCreate, createReq("/a", "", zk.ModePersistentSequential), refused, nil},
		{zk.OpSetData, setReq("/new", "x"), zk.ErrNoNode, nil},
		{zk.OpMulti, multiOf(check, set("longer"), check), zk.OK, []zk.Code{zk.OK, refused, zk.ErrRuntimeInconsistency}},
		{zk.OpMulti, multiOf(set("lost"), wire.Op{Type: zk.OpCreate, Path: "/new", Data: []byte("x"), ACL: zk.OpenACL()}), zk.OK, []zk.Code{zk.OK, refused}},
		{zk.OpMulti, multiOf(check, set("same")), zk.OK, []zk.Code{zk.OK, zk.OK}},
		{zk.OpDelete, deleteReq("/b"), zk.OK, nil},
		{zk.OpSetData, setReq("/a", "s"), zk.OK, nil},
	}
	var pipeline []byte
	for i, s := range steps {
		pipeline = append(pipeline, request1(int32(100+i), s.op, s.request)...)
	}
	e.hold() // so each refusal is decided before the writes that precede it are applied
	c.write(pipeline)
	poll.Until(t, "a write is refused", func() bool { return e.memoryOf(0).Refused > 0 })
	e.release()
	for i, s := range steps {
		h, d := c.reply()
		var results []zk.Code
		if s.op == zk.OpMulti {
			var multi wire.MultiResponse
			multi.Decode(d)
			for _, r := range multi.Results {
				results = append(results, r.Err)
			}
		}
		if h.Xid != int32(100+i) || h.Err != s.want || fmt.Sprint(results) != fmt.Sprint(s.results) {
			t.Errorf("step %d, %v: xid %d, %v %v; want %v %v", i, s.op, h.Xid, h.Err, results, s.want, s.results)
		}
	}
	if s := e.memoryOf(0); !s.IsFull() || s.Refused != 7 {
		t.Errorf("%+v", s)
	}

	other := e.client(0)
	if data, _, _ := other.get("/a", false); data != "s" {
		t.Errorf("/a has %q", data)
	}
	other.must(zk.OpCloseSession, nil)
	c.must(zk.OpDelete, deleteReq("/filler"))
	c.create("/new", "x", zk.ModePersistent)
}

// An "auth" entry stands for all identities of its client, so a short write can hold much more than the limit leaves.
func TestMemoryRefusesACLsThatExpandBeyondIt(t *testing.T) {
	e, _ := withMemory(t, 100*fakeRoom)
	c := e.client(0)
	c.must(zk.OpAuth, &wire.AuthPacket{Scheme: "digest", Auth: []byte(filler[:fakeRoom] + ":secret")})
	var same, distinct []wire.Op
	for i := range 100 {
		op := createOp("/n", "", zk.ModePersistentSequential)
		op.ACL = []zk.ACL{{Perms: zk.PermAll, ID: zk.ID{Scheme: "auth"}}}
		same = append(same, op)
		op.ACL = append(op.ACL, zk.ACL{Perms: zk.PermRead, ID: zk.ID{Scheme: "ip", ID: fmt.Sprint("10.0.0.", i)}})
		distinct = append(distinct, op)
	}
	for refused, ops := range [][]wire.Op{same, distinct} {
		c.call(zk.OpMulti, multiOf(ops...))
		e.quiet()
		if s := e.memoryOf(0); s.Refused != int64(refused) || s.Data < fakeRoom || s.IsFull() {
			t.Errorf("multi %d: %+v", refused, s)
		}
	}
}

func TestMemoryLimitsOfOtherServers(t *testing.T) {
	const refused = zk.ErrQuotaExceeded
	for name, c := range map[string]struct {
		limits []int64
		lowest []uint16
		want   []zk.Code
	}{
		"a follower's":  {[]int64{0, 100 * fakeRoom, fakeRoom, 0}, []uint16{3, 3, 3, 3}, []zk.Code{refused, refused, refused, refused}},
		"an observer's": {[]int64{0, 100 * fakeRoom, 0, fakeRoom}, []uint16{2, 2, 2, 4}, []zk.Code{zk.OK, zk.OK, zk.OK, refused}},
	} {
		t.Run(name, func(t *testing.T) {
			e, _ := withMemory(t, c.limits...)
			e.client(0).create("/filler", filler, zk.ModePersistent)
			e.quiet()
			for i, want := range c.want {
				e.client(i).wantCode(want, zk.OpCreate, createReq(fmt.Sprint("/", i), "x", zk.ModePersistent))
				if s := e.memoryOf(i); s.Lowest != c.lowest[i] || s.IsFull() != (want == refused) {
					t.Errorf("server %d: %+v", i+1, s)
				}
			}
			e.quiet()
			e.do(func() {
				for i, m := range e.members {
					if m.server.Tree.Digest() != e.members[0].server.Tree.Digest() || e.memoryOf(i).Data != e.memoryOf(0).Data {
						t.Errorf("server %d has another state", i+1)
					}
				}
			})
		})
	}
}

func TestMemoryShortage(t *testing.T) {
	for name, short := range map[string]int{"own": 0, "of another voter": 1} {
		t.Run(name, func(t *testing.T) {
			virtualtime.Test(t, func(t *testing.T) {
				e, memories := withMemory(t, 100*fakeRoom, 100*fakeRoom, 0)
				c := newClient(t, e.pipe(0))
				c.connect()
				c.create("/large", filler, zk.ModePersistent)
				// create sends a write during a shortage of some length. It returns the reply, and how long that took.
				create := func(path string, lasts time.Duration) (code zk.Code, took time.Duration) {
					memories[short].live.Store(fakeHeap)
					e.measure()
					began := time.Now()
					c.send(zk.OpCreate, createReq(path, "x", zk.ModePersistent))
					done := make(chan struct{})
					go func() {
						defer close(done)
						for time.Since(began) < lasts {
							time.Sleep(admission.MemoryReportEvery / 2)
							e.measure()
						}
						if lasts < admission.MemoryPatience {
							memories[short].live.Store(0)
							e.measure()
						}
					}()
					h, _ := c.reply()
					took = time.Since(began)
					<-done
					return h.Err, took
				}
				if code, took := create("/brief", time.Second); code != zk.OK || took < time.Second || took >= admission.MemoryPatience || e.memoryOf(0).Refused != 0 {
					t.Errorf("a brief shortage: %v after %v", code, took)
				}
				if code, took := create("/lasting", admission.MemoryPatience+time.Second); code != zk.ErrQuotaExceeded || took != admission.MemoryPatience {
					t.Errorf("a lasting shortage: %v after %v", code, took)
				}
				if s := e.memoryOf(0); s.Short != uint16(short+1) || !s.IsFull() {
					t.Errorf("%+v", s)
				}
				c.wantCode(zk.ErrQuotaExceeded, zk.OpSetData, setReq("/large", filler))
				c.must(zk.OpSetData, setReq("/large", "small"))
				c.must(zk.OpDelete, deleteReq("/brief"))
				memories[short].live.Store(0)
				e.measure()
				c.create("/lasting", "x", zk.ModePersistent)
			})
		})
	}
}

func TestMemoryFullRefusesUndo(t *testing.T) {
	e, _ := withMemory(t, fakeRoom)
	c := e.client(0)
	c.create("/filler", filler, zk.ModePersistent)
	e.quiet()
	undo := func() error {
		batch := []change.Revival{{Action: change.ActionCreate, Kind: change.Persistent, Path: "/back", ACL: zk.OpenACL()}}
		_, err := e.members[0].server.History().Revive(t.Context(), []zk.ID{{Scheme: "ip", ID: "127.0.0.1"}}, batch)
		return err
	}
	err := undo()
	if _, _, code := c.get("/back", false); !errors.Is(err, admission.ErrMemoryFull) || code != zk.ErrNoNode {
		t.Errorf("when full: %v; /back: %v", err, code)
	}
	c.must(zk.OpDelete, deleteReq("/filler"))
	e.quiet()
	err = undo()
	if _, _, code := c.get("/back", false); err != nil || code != zk.OK {
		t.Errorf("with room: %v; /back: %v", err, code)
	}
}

// heldWriter blocks in its first write until it is released.
type heldWriter struct {
	began, release chan struct{}
	once           sync.Once
}

func (w *heldWriter) Write(p []byte) (int, error) {
	w.once.Do(func() { close(w.began); <-w.release })
	return len(p), nil
}

func TestSnapshotIsAbandonedWhenItTakesTheMemory(t *testing.T) {
	for _, c := range []struct {
		name          string
		before, after int64
		begun         bool
		want          error
	}{
		{"there is room", 0, fakeHeap, false, nil},
		{"short for other reasons", 2 * fakeHeap, 2 * fakeHeap, false, nil},
		{"not begun", 0, 2 * fakeHeap, false, admission.ErrViewAbandoned},
		{"being written", 0, 2 * fakeHeap, true, admission.ErrViewAbandoned},
	} {
		t.Run(c.name, func(t *testing.T) {
			e, memories := withMemory(t, fakeHeap/2)
			s, client := e.members[0].server, e.client(0)
			for i := range 20 {
				client.create(fmt.Sprint("/", i), filler, zk.ModePersistent)
			}
			memories[0].live.Store(c.before)
			var view replica.View
			e.do(func() { view, _ = s.View() })
			w, result := &heldWriter{began: make(chan struct{}), release: make(chan struct{})}, make(chan error, 1)
			write := func() { _, err := view.WriteTo(w); result <- err }
			if c.begun {
				go write()
				<-w.began
			}
			go func() {
				for c.begun && !view.(*notedView).Abandoned.Load() {
					time.Sleep(time.Millisecond)
				}
				close(w.release)
			}()
			memories[0].live.Store(c.after)
			e.do(func() { s.BeginBatch(); s.EndBatch() })
			if !c.begun {
				write()
			}
			if err := <-result; !errors.Is(err, c.want) {
				t.Errorf("%v, want %v", err, c.want)
			}
			e.do(view.Close)
		})
	}
}

func TestBufferLine(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		e, _ := withMemory(t, fakeHeap/2)
		s := e.members[0].server
		m, c := s.Memory(), s.sessionConn(e.piped(0).session)
		room := m.Buffers() / admission.RequestCopies
		if !m.Requests.Await((*admittee)(c), 2*room) {
			t.Error("a single buffer does not fit")
		}
		s.inTotal.Store(room)
		time.AfterFunc(time.Minute, func() { s.inTotal.Add(-1) })
		c.heard.Store(false)
		if !m.Requests.Await((*admittee)(c), 1) || !c.heard.Load() {
			t.Error("a waiting client has lost its connection, or its session is not kept alive")
		}
		time.AfterFunc(2*time.Minute, func() { c.heard.Store(false) })
		time.AfterFunc(3*time.Minute, func() { c.kill(reasonQuiet) })
		if m.Requests.Await((*admittee)(c), room) || c.heard.Load() {
			t.Error("got more than there is, or the session is kept alive without end")
		}
	})
}

func TestMemoryWarnsOfTheHeap(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		e, memories := withMemory(t, fakeRoom, fakeRoom, 0)
		for _, live := range []int64{fakeHeap / 10 * 9, fakeHeap, fakeHeap / 2} {
			memories[1].live.Store(live)
			e.measure()
			for i := range e.members {
				if s := e.memoryOf(i); s.IsHigh() != (live > fakeHeap/2) || s.IsFull() {
					t.Errorf("a heap of %d, on server %d: %+v", live, i+1, s)
				}
			}
		}
	})
}

func TestMemoryWarnsBeforeItRefusesWithSystemError(t *testing.T) {
	var memory fakeMemory
	var warned, late atomic.Bool
	memory.data.Store(fakeRoom)
	e := newEnsemble(t, 1, func(c *Config) {
		c.Memory, c.MemorySystemError = &memory, true
		c.Log = slog.New(slog.NewTextHandler(writerFunc(func(line []byte) (int, error) {
			if strings.Contains(string(line), "approaching") {
				warned.Store(true)
			} else if strings.Contains(string(line), "refused") && !warned.Load() {
				late.Store(true)
			}
			return len(line), nil
		}), nil))
	})
	e.measure()
	c := e.client(0)
	c.create("/filler", filler, zk.ModePersistent)
	e.quiet()
	c.wantCode(zk.ErrSystem, zk.OpCreate, createReq("/a", "x", zk.ModePersistent))
	if code := c.multiCode(createOp("/a", "x", zk.ModePersistent)); code != zk.ErrSystem || !warned.Load() || late.Load() {
		t.Errorf("a multi: %v; warned %v, late %v", code, warned.Load(), late.Load())
	}
}
