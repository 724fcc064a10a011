package bench

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"os"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/goleak"

	"gopherwood/internal/coord/fakezk"
	"gopherwood/internal/coord/wire"
	"gopherwood/internal/platform/test/testenv"
	"gopherwood/zk"
)

// TestMain is the minimal server when a test starts this program again.
func TestMain(m *testing.M) {
	if os.Getenv("BENCH_TEST_MINIMAL") != "" {
		if err := ServeMinimal(os.Stdin, os.Stdout, strings.Join(os.Args[1:], "")); err != nil {
			os.Exit(1)
		}
		return
	}
	goleak.VerifyTestMain(m)
}

func fake(t *testing.T) (*fakezk.Server, string) {
	t.Helper()
	s := fakezk.New()
	t.Cleanup(s.Close)
	addr, err := s.Listen()
	if err != nil {
		t.Fatal(err)
	}
	return s, addr
}

// measured carries out a load until some operations were measured. A busy machine may do none in any given time.
func measured(t *testing.T, cfg Config) *Result {
	t.Helper()
	cfg.Duration = time.Minute
	r, err := newRun(cfg)
	if err != nil {
		t.Fatal(err)
	}
	ctx, enough := context.WithCancel(t.Context())
	defer enough()
	go func() {
		for ctx.Err() == nil {
			if p := r.rec.progress(); p.Phase == "measure" && p.Operations+p.Errors >= 100 {
				enough()
			}
			time.Sleep(time.Millisecond)
		}
	}()
	res, err := r.do(ctx)
	if err != nil {
		t.Fatal(err)
	}
	return res
}

func TestLoads(t *testing.T) {
	for _, op := range Ops {
		t.Run(string(op), func(t *testing.T) {
			s, addr := fake(t)
			before := s.Nodes()
			cfg := Config{Op: op, Servers: []string{addr}, Connections: 3, Keys: 20, SizeBytes: 50, ReadRatio: 0.5,
				Warmup: 10 * time.Millisecond}
			if runtime.GOOS == "linux" { // processes are measured through /proc
				cfg.Pids = []int{os.Getpid()}
			}
			if op.pipelines() {
				cfg.Depth = 4
			}
			r := measured(t, cfg)
			if r.Operations == 0 || r.Failed != 0 || r.Leftover != "" {
				t.Errorf("%+v", r)
			}
			for _, k := range r.Kinds {
				l := k.Latency
				if k.Operations == 0 || l.Min <= 0 || l.Min > l.P50 || l.P50 > l.P99 || l.P99 > l.Max {
					t.Errorf("%s: %+v", k.Name, k)
				}
			}
			if len(r.Processes) != len(cfg.Pids) || len(cfg.Pids) > 0 && r.Processes[0].RSSBytes == 0 {
				t.Errorf("processes %+v", r.Processes)
			}
			if s.Nodes() != before || s.Sessions() != 0 {
				t.Errorf("%d nodes were %d, %d sessions left", s.Nodes(), before, s.Sessions())
			}
			seen := make(map[zk.OpCode]int)
			for _, q := range s.Log() {
				seen[q.Op]++
			}
			want := map[Op][]zk.OpCode{
				OpCreate: {zk.OpCreate}, OpSet: {zk.OpSetData}, OpGet: {zk.OpGetData}, OpMixed: {zk.OpSetData, zk.OpGetData},
				OpWatch: {zk.OpSetData, zk.OpGetData}, OpNotify: {zk.OpSetData, zk.OpAddWatch}, OpConnect: {zk.OpCloseSession},
			}[op]
			for _, code := range want {
				if seen[code] == 0 {
					t.Errorf("no operation %d: %v", code, seen)
				}
			}
		})
	}
}

func TestSpread(t *testing.T) {
	s, one := fake(t)
	two, err := s.Listen()
	if err != nil {
		t.Fatal(err)
	}
	if _, err := Run(t.Context(), Config{Op: OpGet, Servers: []string{one, two}, Connections: 4, Keys: 4, Duration: 50 * time.Millisecond}); err != nil {
		t.Fatal(err)
	}
	sessions := make(map[string]map[int64]bool)
	for _, q := range s.Log() {
		if sessions[q.Server] == nil {
			sessions[q.Server] = make(map[int64]bool)
		}
		sessions[q.Server][q.Session] = true
	}
	if len(sessions[one]) != 2 || len(sessions[two]) != 2 {
		t.Errorf("connections: %v", sessions)
	}
}

func TestErrorsAreCounted(t *testing.T) {
	s, addr := fake(t)
	s.Hook(func(r fakezk.Request) (v fakezk.Verdict) {
		if r.Op == zk.OpSetData {
			v.Code = zk.ErrNoAuth
		}
		return v
	})
	r := measured(t, Config{Op: OpSet, Servers: []string{addr}, Connections: 2})
	if r.Operations != 0 || r.Errors[zk.ErrNoAuth.String()] == 0 || len(r.Errors) != 1 {
		t.Errorf("%d operations, errors %v", r.Operations, r.Errors)
	}
	var text bytes.Buffer
	if err := r.WriteText(&text); err != nil || !strings.Contains(text.String(), "ERRORS: ") || !strings.Contains(text.String(), "not authorized") {
		t.Errorf("%v\n%s", err, &text)
	}
}

// Lost connections are counted, opened again, and do not keep the run from removing its nodes.
func TestLostConnections(t *testing.T) {
	s, addr := fake(t)
	before := s.Nodes()
	var creates atomic.Int64
	s.Hook(func(r fakezk.Request) (v fakezk.Verdict) {
		if strings.Contains(r.Path, "/n") && r.Op == zk.OpCreate && creates.Add(1)%500 == 0 {
			v.Fate = fakezk.DropAfter
		}
		return v
	})
	r, err := Run(t.Context(), Config{Op: OpCreate, Servers: []string{addr}, Connections: 2, Depth: 8, Duration: 400 * time.Millisecond})
	if err != nil {
		t.Fatal(err)
	}
	if creates.Load() > 1000 && (r.Errors[zk.ErrConnectionLoss.String()] == 0 || r.Operations < 1000) {
		t.Errorf("%d operations, errors %v", r.Operations, r.Errors)
	}
	if s.Nodes() != before || r.Leftover != "" {
		t.Errorf("%d nodes were %d: %s", s.Nodes(), before, r.Leftover)
	}
}

func TestInterrupted(t *testing.T) {
	s, addr := fake(t)
	before := s.Nodes()
	ctx, cancel := context.WithCancel(t.Context())
	progress := make(chan Progress, 100)
	s.Hook(func(r fakezk.Request) (v fakezk.Verdict) {
		if r.Op == zk.OpSetData {
			cancel()
		}
		return v
	})
	r, err := Run(ctx, Config{Op: OpSet, Servers: []string{addr}, Connections: 2, Duration: time.Hour, Progress: func(p Progress) { progress <- p }})
	switch {
	case errors.Is(err, context.Canceled): // during the warm-up of no length
	case err != nil:
		t.Fatal(err)
	case !r.Interrupted:
		t.Errorf("%+v", r)
	}
	if s.Nodes() != before {
		t.Errorf("%d nodes were %d", s.Nodes(), before)
	}
}

func TestRefusedConfigs(t *testing.T) {
	ok := Config{Op: OpSet, Servers: []string{"x"}}
	for name, change := range map[string]func(c *Config){
		"operation \"dig\"": func(c *Config) { c.Op = "dig" },
		"no servers":        func(c *Config) { c.Servers = nil },
		"-1 connections":    func(c *Config) { c.Connections = -1 },
		"10001 depth":       func(c *Config) { c.Depth = 10001 },
		"at most 1048576":   func(c *Config) { c.SizeBytes = 2 << 20 },
		"together":          func(c *Config) { c.Depth, c.SizeBytes = 1000, 1<<20 },
		"read ratio 1.5":    func(c *Config) { c.ReadRatio = 1.5 },
		"negative duration": func(c *Config) { c.Duration = -1 },
		"has no depth":      func(c *Config) { c.Op, c.Depth = OpConnect, 2 },
		"-5 keys":           func(c *Config) { c.Keys = -5 },
	} {
		c := ok
		change(&c)
		if _, err := Run(t.Context(), c); err == nil || !strings.Contains(err.Error(), name) {
			t.Errorf("%s: %v", name, err)
		}
	}
	if _, err := Run(t.Context(), Config{Op: OpGet, Servers: []string{"127.0.0.1:1"}}); err == nil {
		t.Error("a server that is not there")
	}
}

// Making requests and taking answers allocates nothing.
func TestNoAllocations(t *testing.T) {
	w := newWorker(0, &Config{Servers: []string{"x"}, Depth: 16, SizeBytes: 100}, newRecorder())
	w.c = &conn{in: make([]byte, 64<<10)}
	s := (&run{cfg: Config{Op: OpMixed, Keys: 1000, ReadRatio: 0.5}, dir: "/x", data: make([]byte, 100)}).source(w)
	round := func() {
		w.c.out = w.c.out[:0]
		w.c.in = w.c.in[:0]
		for range 16 {
			slot, _ := s.next(w.c)
			w.window[(w.head+w.count)%len(w.window)] = sent{slot: slot}
			w.count++
			reply := wire.ReplyHeader{Xid: w.c.xid, Zxid: 1}
			w.c.in = reply.Append(wire.AppendInt32(w.c.in, wire.ReplyHeaderSize))
		}
		w.c.r, w.c.w = 0, len(w.c.in)
		if w.c.expect == 0 {
			w.c.expect = 1
		}
		if err := w.answers(1000); err != nil || w.count != 0 {
			t.Fatal(err, w.count)
		}
	}
	if n := testing.AllocsPerRun(100, round); n != 0 {
		t.Errorf("%v allocations for 16 operations", n)
	}
}

func TestNumbered(t *testing.T) {
	c := &conn{}
	set := setOf("/d/k", []byte("v"))
	set.put(c, 1234)
	frame, _, err := wire.SplitFrame(c.out, 1000)
	if err != nil {
		t.Fatal(err)
	}
	d := wire.NewDecoder(frame)
	var h wire.RequestHeader
	r := wire.Op{Type: zk.OpSetData}
	h.Decode(&d)
	r.Decode(&d)
	if d.Err() != nil || h.Xid != 1 || r.Path != "/d/k000001234" || string(r.Data) != "v" || r.Version != -1 {
		t.Errorf("%+v %+v %v", h, r, d.Err())
	}
}

func TestProcessUsage(t *testing.T) {
	u, err := processUsage(os.Getpid())
	if runtime.GOOS == "linux" && (err != nil || u.rss <= 0 || u.cpu > ownCPU()+time.Second) {
		t.Errorf("this process: %+v, %v", u, err)
	}
	if _, err := processUsage(1 << 30); err == nil {
		t.Error("a process that is not there")
	}
}

func TestText(t *testing.T) {
	l := Latency{Min: 50, Mean: 400, P50: 300, P90: 900, P95: 1e3, P99: 2500, P999: 12346, Max: 250e3}
	r := &Result{
		Config: Config{
			Op: OpMixed, Servers: []string{"a:1", "b:2"}, Connections: 64, Depth: 2, SizeBytes: 100, Keys: 1000, ReadRatio: 0.9,
		},
		Kinds:     []Kind{{"get", 1_800_000, l}, {"set", 200_000, l}},
		Errors:    map[string]uint64{zk.ErrConnectionLoss.String(): 12, zk.ErrNoNode.String(): 3456},
		Processes: []Process{{Pid: 7, CPU: 1, RSSBytes: 100 << 20, RSSBytesBefore: 90 << 20}, {Pid: 8, Err: "gone"}},
		Seconds:   2, Interrupted: true, Leftover: "below /x: y",
	}
	r.addUp(500 * time.Millisecond)
	want := `mixed: 64 connections × depth 2, 100 B, 1,000 keys, 90% reads on a:1,b:2
  1,000,000 op/s   2,000,000 operations in 2.0 s   ERRORS: 3,456 node does not exist, 12 connection lost
  get      p50 300 µs   p90 900 µs   p99 2.50 ms   p99.9 12.35 ms   max 250 ms   mean 400 µs   (1,800,000)
  set      p50 300 µs   p90 900 µs   p99 2.50 ms   p99.9 12.35 ms   max 250 ms   mean 400 µs   (200,000)
  pid 7       0.5 µs CPU/op   0.50 cores   100.0 MiB resident (+10.0)
  pid 8       gone
  servers     0.5 µs CPU/op together
  this load   0.2 µs CPU/op
  interrupted: the results cover the time until then
  nodes were left behind: below /x: y
`
	var b strings.Builder
	if err := r.WriteText(&b); err != nil || b.String() != want {
		t.Errorf("%v\n%s\nwant\n%s", err, b.String(), want)
	}
	j, err := json.Marshal(r)
	if err != nil {
		t.Fatal(err)
	}
	var back map[string]any
	if err := json.Unmarshal(j, &back); err != nil {
		t.Fatal(err)
	}
	if back["operations"] != 2e6 || back["failed"] != 3468.0 || back["serverCpuMicrosPerOp"] != 0.5 {
		t.Errorf("%s", j)
	}
}

func TestFloor(t *testing.T) {
	t.Setenv("BENCH_TEST_MINIMAL", "1")
	_, addr := fake(t)
	r, err := Floor(t.Context(), FloorConfig{Dir: t.TempDir(), Duration: 50 * time.Millisecond, Servers: []string{addr}, Command: []string{os.Args[0]}})
	if err != nil {
		t.Fatal(err)
	}
	if r.Echo.P50 <= 0 || r.Append.P50 <= 0 || r.Both.P50 <= 0 || r.Write.P50 <= 0 || r.TimesBoth <= 0 || r.TimesSum <= 0 {
		t.Errorf("%+v", r)
	}
	var b strings.Builder
	if err := r.WriteText(&b); err != nil || strings.Count(b.String(), "\n") != 6 {
		t.Errorf("%v\n%s", err, b.String())
	}
	if _, err := Floor(t.Context(), FloorConfig{Dir: t.TempDir()}); err == nil {
		t.Error("no command")
	}
	if _, err := Floor(t.Context(), FloorConfig{Dir: "/none/such", Command: []string{os.Args[0]}}); err == nil {
		t.Error("no directory")
	}
	if err := ServeMinimal(strings.NewReader(""), io.Discard, "/none/such"); err == nil {
		t.Error("a minimal server that can't append")
	}
}

func TestMinimalServer(t *testing.T) {
	t.Setenv("BENCH_TEST_MINIMAL", "1")
	server, err := startChild([]string{os.Args[0]})
	if err != nil {
		t.Fatal(err)
	}
	defer server.stop()
	for _, op := range []Op{OpWatch, OpNotify, OpConnect} {
		r := measured(t, Config{Op: op, Servers: []string{server.addr}, Connections: 3, SizeBytes: 1000})
		if r.Operations == 0 || r.Failed != 0 || r.Leftover != "" {
			t.Errorf("%s: %+v", op, r)
		}
	}
}

func TestRunWithFloor(t *testing.T) {
	testenv.LinuxOnly(t, "/proc")
	t.Setenv("BENCH_TEST_MINIMAL", "1")
	_, addr := fake(t)
	cfg := Config{Op: OpNotify, Servers: []string{addr}, Connections: 2, Duration: time.Millisecond, FloorCommand: []string{os.Args[0]}}
	r, err := Run(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	if f := r.Floor; f == nil || f.Servers[0] == addr || len(f.Processes) != 1 || f.Processes[0].Pid == os.Getpid() {
		t.Fatalf("floor %+v", f)
	}
	r.ServerCPUPerOp = 3
	r.compareWith(&Result{ServerCPUPerOp: 2})
	var b strings.Builder
	if err := r.WriteText(&b); err != nil || !strings.Contains(b.String(), "1.50× its CPU time") {
		t.Errorf("%v\n%s", err, b.String())
	}
	cfg.Op = OpSet
	if _, err := Run(t.Context(), cfg); err == nil {
		t.Error("a floor for sets")
	}
}

// A request too long for the kernel's buffers, with answers that wait to be read: neither side may block the other for ever.
func TestLargeWindow(t *testing.T) {
	s, addr := fake(t)
	r, err := Run(t.Context(), Config{Op: OpMixed, Servers: []string{addr}, Connections: 1, Depth: 64, SizeBytes: 300 << 10, Keys: 4, ReadRatio: 0.5, Duration: 300 * time.Millisecond})
	if err != nil || r.Failed != 0 || r.Leftover != "" {
		t.Errorf("%+v, %v, %d nodes", r, err, s.Nodes())
	}
}

func TestHangsUpAtHandshake(t *testing.T) {
	s, addr := fake(t)
	s.Refuse(addr, io.EOF)
	_, err := Run(t.Context(), Config{Op: OpGet, Servers: []string{addr}})
	if err == nil || !strings.Contains(err.Error(), "no quorum?") {
		t.Error(err)
	}
}
