package server

import (
	"bytes"
	"log/slog"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"gopherwood/internal/coord/server/metrics"
	"gopherwood/internal/coord/wire"
	"gopherwood/internal/engine/meter"
	"gopherwood/internal/platform/test/poll"
	"gopherwood/internal/platform/test/virtualtime"
	"gopherwood/zk"
)

// timed says when entries were where, relative to now.
type timed struct {
	taken, logged, synced time.Duration // ago
}

func (m *timed) times() meter.Times {
	if m == nil {
		return meter.Times{}
	}
	now := time.Now()
	return meter.Times{Taken: now.Add(-m.taken), Logged: now.Add(-m.logged), Synced: now.Add(-m.synced)}
}

// slowEnsemble is one server whose every request counts as slow, and its log.
func slowEnsemble(t *testing.T, change func(*Config)) (*ensemble, *bytes.Buffer) {
	var log bytes.Buffer
	e := newEnsemble(t, 1, func(c *Config) {
		c.SlowRequest = time.Nanosecond
		c.Log = slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelWarn}))
		if change != nil {
			change(c)
		}
	})
	return e, &log
}

// TestSlowLog: a slow request's line names the client, the session, the operation, the path and the stages, never the
// data.
func TestSlowLog(t *testing.T) {
	e, log := slowEnsemble(t, nil)
	s := e.members[0].server
	c := e.client(0)
	e.quiet()
	e.do(func() {
		e.members[0].timed = &timed{taken: 300 * time.Second, logged: 200 * time.Second, synced: 150 * time.Second}
	})
	c.create("/a", "topsecret", zk.ModePersistent)
	c.must(zk.OpGetData, &wire.ReadRequest{Path: "/a"})
	e.quiet()
	poll.NoError(t, "the read is logged", func() error {
		s.Housekeep(0)
		return poll.Expect(strings.Contains(log.String(), "op=get_data"), "the log has\n%s", log)
	})
	got := log.String()
	for _, want := range []string{
		`msg="slow request" took=\S+ op=create path=/a.* client=127\.0\.0\.1:\d+ session=` + hex(c.session) + ` xid=1 .*forward=1m40s sync=50s commit=2m\S+s`,
		`msg="slow request" took=\S+ op=get_data path=/a `,
	} {
		if !regexp.MustCompile(want).MatchString(got) {
			t.Errorf("no %s in\n%s", want, got)
		}
	}
	if strings.Contains(got, "topsecret") {
		t.Error("the data is in the log")
	}
	for i, name := range []string{"forward", "sync", "commit"} {
		if n := s.observed.stages[int(metrics.StageForward)+i].Count(); n != 1 {
			t.Errorf("%s was counted %d times", name, n)
		}
	}
}

// TestSlowLogBound: a flood of slow requests makes a few lines and a count.
func TestSlowLogBound(t *testing.T) {
	e, log := slowEnsemble(t, nil)
	c := e.client(0)
	for range 100 {
		c.create("/a", "", zk.ModePersistentSequential)
	}
	e.quiet()
	e.members[0].server.Housekeep(0)
	lines := strings.Count(log.String(), `msg="slow request"`)
	if lines == 0 || lines >= 100 || !strings.Contains(log.String(), `msg="too many slow requests; some were not logged" "not logged"=`) {
		t.Errorf("%d lines\n%s", lines, log)
	}
}

// TestUnobserved: what is switched off is not measured.
func TestUnobserved(t *testing.T) {
	e, log := slowEnsemble(t, func(c *Config) { c.Unobserved = true })
	c := e.client(0)
	c.create("/a", "", zk.ModePersistent)
	c.must(zk.OpGetData, &wire.ReadRequest{Path: "/a"})
	e.quiet()
	s := e.members[0].server
	poll.Until(t, "the read is counted", func() bool { return s.Account().Reads.Count() > 0 })
	s.Housekeep(0)
	a := s.Account()
	if log.Len() > 0 || a.Stages != nil || s.observed.stages[metrics.StageApply].Count() > 0 {
		t.Errorf("%s\n%+v", log, a)
	}
	if a.Reads.Count() != 1 || !slices.Contains(a.Operations, Operation{Name: "get_data", Count: 1}) {
		t.Errorf("ZooKeeper's own figures are gone: %+v", a)
	}
}

// TestOpCounts: more kinds of operations in one burst than it keeps apart are counted all the same.
func TestOpCounts(t *testing.T) {
	e := newEnsemble(t, 1, nil)
	c := e.client(0)
	c.create("/a", "", zk.ModePersistent)
	ops := []struct {
		op zk.OpCode
		r  record
	}{
		{zk.OpGetData, &wire.ReadRequest{Path: "/a"}}, {zk.OpExists, &wire.ReadRequest{Path: "/a"}}, {zk.OpGetACL, &wire.PathRequest{Path: "/a"}},
		{zk.OpGetChildren, &wire.ReadRequest{Path: "/a"}}, {zk.OpGetChildren2, &wire.ReadRequest{Path: "/a"}}, {zk.OpPing, nil},
	}
	var burst []byte
	for range 5 {
		for i, o := range ops {
			burst = append(burst, request1(int32(100+i), o.op, o.r)...)
		}
	}
	c.write(burst)
	for range 5 * len(ops) {
		c.frame()
	}
	s := e.members[0].server
	for _, o := range ops {
		// A writer that is still active may send the replies before the reader counts the burst.
		poll.NoError(t, "the burst is counted", func() error {
			count, latencies := s.stats.ops[slotOf(o.op)].Load(), s.observed.ops[slotOf(o.op)].Count()
			return poll.Expect(count == 5 && latencies == 5, "%v: %d requests, %d latencies", o.op, count, latencies)
		})
	}
}

func FuzzRequestPath(f *testing.F) {
	f.Add(int32(zk.OpGetData), (&wire.ReadRequest{Path: "/a"}).Append(nil))
	f.Add(int32(zk.OpMulti), []byte{0, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0, 0, 2, '/', 'a'})
	f.Add(int32(zk.OpCreate), []byte{0xff, 0xff, 0xff, 0xff})
	f.Fuzz(func(t *testing.T, op int32, body []byte) {
		path, ok := requestPath(zk.OpCode(op), body)
		if ok && len(path) > len(body)-4 {
			t.Errorf("%d bytes of path in %d", len(path), len(body))
		}
	})
}

func TestTopTalkersSeeLargeReplies(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		e, _ := withMemory(t, 0)
		c, s := e.piped(0), e.members[0].server
		for path, size := range map[string]int{"/large": 100_000, "/small": 10} {
			c.must(zk.OpCreate, &wire.Op{Type: zk.OpCreate, Path: path, Data: make([]byte, size), ACL: zk.OpenACL()})
		}
		s.top.Pace(1_000_000/50, 1) // one request of 80 is looked at
		for i := range 500 {
			c.get("/small", false)
			if i%50 == 0 {
				c.get("/large", false)
			}
		}
		top := s.top.Top(2, s.Nanos()).Prefixes
		large := slices.IndexFunc(top, func(p metrics.Talker) bool { return p.String() == "/large" })
		if large < 0 || top[large].Bytes < 11*100_000 || top[large].ByteShare < 0.9 {
			t.Errorf("%+v", top)
		}
	})
}
