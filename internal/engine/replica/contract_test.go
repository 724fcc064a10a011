package replica

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"gopherwood/internal/engine/datadir"
	"gopherwood/internal/engine/fsm"
	"gopherwood/internal/engine/meter"
	"gopherwood/internal/engine/node"
	"gopherwood/internal/engine/offline"
	"gopherwood/internal/platform/member"
	"gopherwood/internal/platform/test/poll"
)

// faulty is a sum that goes wrong where it is told to.
type faulty struct {
	sum
	panicAt  uint64 // command
	view     error
	write    error
	writeBad bool // panic
	restore  error
}

func (f *faulty) Apply(c Command) any {
	if _, n := f.get(); f.panicAt != 0 && n+1 == f.panicAt {
		panic("this command is too much for me")
	}
	return f.sum.Apply(c)
}

func (f *faulty) View() (View, error) {
	if f.view != nil {
		return nil, f.view
	}
	v, err := f.sum.View()
	return &faultyView{View: v, f: f}, err
}

func (f *faulty) Restore(r io.Reader) error {
	if f.restore != nil {
		return f.restore
	}
	return f.sum.Restore(r)
}

type faultyView struct {
	View
	f *faulty
}

func (v *faultyView) WriteTo(w io.Writer) (int64, error) {
	if v.f.writeBad {
		panic("this state is too much for me")
	}
	if v.f.write != nil {
		return 0, v.f.write
	}
	return v.View.WriteTo(w)
}

func startAlone(t *testing.T, dir string, sm StateMachine) *Replica {
	t.Helper()
	r, err := Start(Config{Dir: dir, ServerID: 1, Tick: 5 * time.Millisecond, Logger: slog.New(slog.DiscardHandler)}, sm)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { r.Close() })
	return r
}

// A state machine that panics stops its replica with an error that names it, and nothing is lost: put right, it goes on
// with the very command.
func TestPanicInApplyNamesTheMachineAndLosesNothing(t *testing.T) {
	dir := t.TempDir()
	r := startAlone(t, dir, &faulty{panicAt: 3})
	for n := range uint64(2) {
		if _, err := r.Do(within(t), number(n+1)); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := r.Do(within(t), number(4)); !errors.Is(err, ErrClosed) {
		t.Errorf("the command that it panics at: %v, want %v", err, ErrClosed)
	}
	<-r.Done()
	var e *fsm.Error
	if !errors.As(r.Err(), &e) || e.Method != "Apply" || e.Index == 0 || e.Term == 0 {
		t.Fatalf("the replica stopped with %v, want a *MachineError of Apply with its index", r.Err())
	}
	for _, want := range []string{"*replica.faulty", "Apply", "this command is too much for me", "contract_test.go"} {
		if !strings.Contains(e.Error(), want) {
			t.Errorf("the error does not say %q: %v", want, e)
		}
	}
	if err := r.Close(); err != nil {
		t.Error(err)
	}

	sm := &sum{}
	r = startAlone(t, dir, sm)
	if err := r.Sync(within(t)); err != nil {
		t.Fatal(err)
	}
	if total, count := sm.get(); total != 7 || count != 3 {
		t.Errorf("with the mistake put right the sum is %d of %d, want 7 of 3", total, count)
	}
}

// messenger stops in Apply until it is told to go on, and panics in Message.
type messenger struct {
	sum
	applying, goOn chan struct{}
}

func (m *messenger) Apply(Command) any {
	close(m.applying)
	<-m.goOn
	return nil
}

func (m *messenger) Message(member.ID, []byte) { panic("this message is too much for me") }

// Whoever waits for the loop is told when the state machine panics, also if the loop had taken the call already.
func TestPanicLosesNoCalls(t *testing.T) {
	m := &messenger{applying: make(chan struct{}), goOn: make(chan struct{})}
	r := startAlone(t, t.TempDir(), m)
	if err := r.Propose(number(1), nil); err != nil {
		t.Fatal(err)
	}
	<-m.applying
	r.ToLeader(nil)
	w := newWaiter(r)
	r.Barrier(w)
	close(m.goOn)
	select {
	case o := <-w.ch:
		if !errors.Is(o.err, ErrClosed) {
			t.Error(o.err)
		}
	case <-within(t).Done():
		t.Fatal("the waiter of a barrier is not told")
	}
}

// trap panics in one of its methods.
type trap struct {
	sum
	in string
}

func (t *trap) spring(method string) {
	if method == t.in {
		panic("caught in " + method)
	}
}

func (t *trap) Apply(Command) any             { t.spring("Apply"); return nil }
func (t *trap) View() (View, error)           { t.spring("View"); return trapView{t: t}, nil }
func (t *trap) BeginBatch()                   { t.spring("BeginBatch") }
func (t *trap) EndBatch()                     { t.spring("EndBatch") }
func (t *trap) LeaderChanged(Leadership)      { t.spring("LeaderChanged") }
func (t *trap) Tick(int64)                    { t.spring("Tick") }
func (t *trap) Message(member.ID, []byte)     { t.spring("Message") }
func (t *trap) MembersChanged([]Member, bool) { t.spring("MembersChanged") }
func (t *trap) Digest() uint64                { t.spring("Digest"); return 0 }

type trapView struct {
	View
	t *trap
}

func (v trapView) Close() { v.t.spring("View.Close") }

// methodsOfCore are all calls that the loop goroutine makes of a state machine.
var methodsOfCore = map[string]func(sm node.StateMachine){
	"Apply": func(sm node.StateMachine) { sm.Apply(node.Command{}) },
	"View":  func(sm node.StateMachine) { _, _ = sm.View() },
	"View.Close": func(sm node.StateMachine) {
		if v, err := sm.View(); err == nil {
			v.Close()
		}
	},
	"BeginBatch":     func(sm node.StateMachine) { sm.(node.Batcher).BeginBatch() },
	"EndBatch":       func(sm node.StateMachine) { sm.(node.Batcher).EndBatch() },
	"LeaderChanged":  func(sm node.StateMachine) { sm.(node.LeaderObserver).LeaderChanged(node.Leadership{}) },
	"Tick":           func(sm node.StateMachine) { sm.(node.Ticker).Tick(1) },
	"Message":        func(sm node.StateMachine) { sm.(node.MessageHandler).Message(1, nil) },
	"MembersChanged": func(sm node.StateMachine) { sm.(node.MembersObserver).MembersChanged(nil, false) },
	"Digest":         func(sm node.StateMachine) { sm.(node.Digester).Digest() },
}

// panics runs f as the loop goroutine runs everything, with sm as the state machine. left is the panic that would end
// the process.
func panics(sm StateMachine, f func(core node.StateMachine)) (e *fsm.Error, left any) {
	r := &Replica{log: slog.New(slog.DiscardHandler)}
	r.ctx, r.cancel = context.WithCancelCause(context.Background())
	r.inbox.init()
	r.machine = &machine{sm: *fsm.Describe(sm), r: r}
	var err error
	func() {
		defer func() { left = recover() }()
		defer r.machine.guard(&err)
		f(r.machine.core())
	}()
	errors.As(err, &e)
	return e, left
}

// A panic in any method of the state machine names it; one that comes after the method has returned is not the state
// machine's.
func TestPanicIsTheMachinesOrNot(t *testing.T) {
	for method, call := range methodsOfCore {
		e, left := panics(&trap{in: method}, call)
		if left != nil || e == nil || e.Method != method || e.Machine != "*replica.trap" || e.Panic != "caught in "+method {
			t.Errorf("a panic in %s gives %v, and leaves %v", method, e, left)
		}
		e, left = panics(&trap{}, func(core node.StateMachine) {
			call(core)
			panic("elsewhere")
		})
		if left != "elsewhere" || e != nil {
			t.Errorf("a panic elsewhere, after %s, gives %v, and leaves %v", method, e, left)
		}
	}
}

// early uses its Replica before Start has returned it.
type early struct {
	sum
	r *Replica
}

func (s *early) Apply(Command) any { return s.r.TryPropose(number(1), nil) }

// A panic in this package is the state machine's, too, if that has called it.
func TestPanicInACallOfTheMachine(t *testing.T) {
	r := startAlone(t, t.TempDir(), &early{})
	if _, err := r.Do(within(t), number(1)); !errors.Is(err, ErrClosed) {
		t.Errorf("Do: %v, want %v", err, ErrClosed)
	}
	<-r.Done()
	var e *fsm.Error
	if !errors.As(r.Err(), &e) || e.Method != "Apply" || e.Index == 0 || e.Term == 0 || !strings.Contains(string(e.Stack), "TryPropose") {
		t.Errorf("the replica stopped with %v, want a *MachineError of Apply with its index and the stack", r.Err())
	}
}

// A snapshot that fails is told with the state machine's name, by Snapshot and by Status, and the replica goes on.
func TestSnapshotThatFailsNamesTheMachine(t *testing.T) {
	bad := errors.New("out of ink")
	for name, sm := range map[string]*faulty{"View": {view: bad}, "View.WriteTo": {write: bad}, "View.WriteTo panics": {writeBad: true}} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			r := startAlone(t, dir, sm)
			if _, err := r.Do(within(t), number(1)); err != nil {
				t.Fatal(err)
			}
			err := r.Snapshot(within(t))
			var e *fsm.Error
			if !errors.As(err, &e) || !strings.Contains(err.Error(), "*replica.faulty") || e.Method != strings.TrimSuffix(name, " panics") || !sm.writeBad && !errors.Is(err, bad) {
				t.Errorf("Snapshot: %v", err)
			}
			if s := r.Status(); !strings.Contains(s.SnapshotError, "*replica.faulty") {
				t.Errorf("the status says of the snapshot: %q", s.SnapshotError)
			}
			if _, err := r.Do(within(t), number(2)); err != nil {
				t.Errorf("a command after it: %v", err)
			}
			r.Close()
			again := &sum{}
			r = startAlone(t, dir, again)
			if err := r.Sync(within(t)); err != nil {
				t.Fatal(err)
			}
			if total, _ := again.get(); total != 3 {
				t.Errorf("after a start the sum is %d, want 3", total)
			}
		})
	}
}

func TestRestoreThatFailsNamesTheMachine(t *testing.T) {
	dir := t.TempDir()
	r := startAlone(t, dir, &sum{})
	if _, err := r.Do(within(t), number(1)); err != nil {
		t.Fatal(err)
	}
	if err := r.Snapshot(within(t)); err != nil {
		t.Fatal(err)
	}
	r.Close()
	bad := errors.New("cannot read my own hand")
	r = startAlone(t, dir, &faulty{restore: bad})
	<-r.Done()
	var e *fsm.Error
	if err := r.Err(); !errors.As(err, &e) || e.Method != "Restore" || !errors.Is(err, bad) || !strings.Contains(err.Error(), "*replica.faulty") {
		t.Errorf("the replica stopped with %v", err)
	}
	r.Close()
	sm := &sum{}
	r = startAlone(t, dir, sm)
	if err := r.Sync(within(t)); err != nil {
		t.Fatal(err)
	}
	if total, _ := sm.get(); total != 1 {
		t.Errorf("the sum is %d, want 1", total)
	}
}

// A term comes once its leader leads in full, and ends when another one leads.
func TestTermsBeginAndEnd(t *testing.T) {
	servers := ensemble(t, 3)
	servers[0].add(5)
	old := leaderOf(t, servers...)
	term := receive(t, old.r.Terms())
	if got := old.r.Status().Leadership.Term; term.Number != got {
		t.Errorf("the term is %d, the status says %d", term.Number, got)
	}
	if err := old.r.TransferLeadership(within(t)); err != nil {
		t.Fatal(err)
	}
	select {
	case <-term.Context().Done():
	case <-within(t).Done():
		t.Fatal("the term does not end")
	}
	next := leaderOf(t, servers...)
	if later := receive(t, next.r.Terms()); later.Number <= term.Number {
		t.Errorf("the next term is %d after %d", later.Number, term.Number)
	}
	if total, _ := next.sm.get(); total != 5 {
		t.Errorf("the next leader begins its term with the sum %d, want 5", total)
	}
	next.r.Close()
	for range next.r.Terms() {
		t.Error("there is a term after Close")
	}
}

func receive[T any](t *testing.T, ch <-chan T) (v T) {
	t.Helper()
	select {
	case v = <-ch:
	case <-within(t).Done():
		t.Fatal("nothing comes")
	}
	return v
}

// Who is asked for what only the leader does says who leads.
func TestNotLeaderSaysWhoLeads(t *testing.T) {
	servers := ensemble(t, 3)
	leader := leaderOf(t, servers...)
	for _, s := range servers {
		s.add(1) // knows the leader
		if s == leader {
			continue
		}
		for what, err := range map[string]error{"transfer": s.r.TransferLeadership(within(t)), "reconfigure": s.r.Reconfigure(within(t), voting(1, 2, 3))} {
			var hint *NotLeaderError
			if !errors.As(err, &hint) || !errors.Is(err, ErrNotLeader) || hint.Leader.ServerID != leader.id || hint.Leader.PeerAddr != s.peers[leader.id] {
				t.Errorf("%s: %v, want server %d", what, err, leader.id)
			}
		}
	}
	want := servers[(leader.id)%3]
	if err := leader.r.TransferLeadershipTo(within(t), want.id); err != nil {
		t.Fatal(err)
	}
	poll.Until(t, "the target of the transfer leads", func() bool { return want.r.Status().Leadership.Mine })
}

// Whoever does not wait long enough learns what that means for the command.
func TestImpatienceIsTyped(t *testing.T) {
	s := storeEnsemble(t, 1)[0].start()
	s.db.applying.shut(t)
	applying, stop := context.WithCancel(t.Context())
	go func() { s.db.applying.await(t); stop() }()
	if _, err := s.r.Do(applying, number(2)); !errors.Is(err, ErrOutcomeUnknown) || !errors.Is(err, context.Canceled) || errors.Is(err, ErrBusy) {
		t.Errorf("a command that was sent: %v", err)
	}
	s.db.applying.open()
	servers := ensemble(t, 3)
	servers[0].add(1)
	servers[1].r.Close()
	servers[2].r.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if err := servers[0].r.Sync(ctx); !errors.Is(err, context.DeadlineExceeded) || errors.Is(err, ErrOutcomeUnknown) {
		t.Errorf("a sync without a majority: %v", err)
	}
	big := make([]byte, MaxCommandBytes)
	var err error
	for range 4 {
		if _, err = servers[0].r.Do(ctx, big); errors.Is(err, ErrBusy) {
			break
		}
	}
	if !errors.Is(err, ErrBusy) || errors.Is(err, ErrOutcomeUnknown) {
		t.Errorf("a command for which there is no room: %v, want %v", err, ErrBusy)
	}
	if _, err := servers[0].r.Do(ctx, append(big, 0)); !errors.Is(err, ErrTooLarge) {
		t.Errorf("a command that is too large: %v", err)
	}
	servers[0].r.Close()
	if _, err := servers[0].r.Do(t.Context(), number(1)); !errors.Is(err, ErrClosed) {
		t.Errorf("a command after Close: %v", err)
	}
}

// A backup made on a follower, restored to one server, becomes the whole ensemble again when the others come with empty
// directories.
func TestBackupOfAFollowerBecomesAnEnsemble(t *testing.T) {
	t.Parallel()
	servers := ensemble(t, 3)
	for i := range uint64(20) {
		servers[i%3].add(i)
	}
	leader := leaderOf(t, servers...)
	follower := servers[leader.id%3]
	if err := follower.r.Sync(within(t)); err != nil {
		t.Fatal(err)
	}
	var backup bytes.Buffer
	info, err := follower.r.Backup(within(t), &backup)
	if err != nil {
		t.Fatal(err)
	}
	if info.Server != follower.id || info.Machine != "*replica.sum" || info.Index < 2 {
		t.Errorf("the backup is %+v", info)
	}
	servers[0].add(1000) // not in it
	for _, s := range servers {
		s.r.Close()
	}
	for _, s := range servers {
		s.dir = filepath.Join(t.TempDir(), "new")
	}
	if _, err := offline.Restore(offline.RestoreConfig{Dir: servers[1].dir, ServerID: 2}, bytes.NewReader(backup.Bytes())); err != nil {
		t.Fatal(err)
	}
	if _, err := offline.Restore(offline.RestoreConfig{Dir: servers[1].dir, ServerID: 2}, bytes.NewReader(backup.Bytes())); err == nil || !strings.Contains(err.Error(), "empty directory") {
		t.Errorf("a second restore over the first: %v", err)
	}
	taken := t.TempDir()
	precious := filepath.Join(taken, "log", "of-something-else")
	if err := errors.Join(os.Mkdir(filepath.Dir(precious), 0o755), os.WriteFile(precious, nil, 0o644)); err != nil {
		t.Fatal(err)
	}
	if _, err := offline.Restore(offline.RestoreConfig{Dir: taken, ServerID: 2}, bytes.NewReader(backup.Bytes())); err == nil || !strings.Contains(err.Error(), "not empty") {
		t.Errorf("a restore to a directory with other files: %v", err)
	}
	if _, err := os.Stat(precious); err != nil {
		t.Error(err)
	}
	for _, s := range servers {
		s.start()
	}
	for _, s := range servers {
		s.wantSum(190, 20)
	}
	poll.NoError(t, "the ensemble forms", func() error {
		voters := 0
		s := servers[1].r.Status()
		for _, m := range s.Members {
			if !m.Learner {
				voters++
			}
		}
		joint := slices.ContainsFunc(servers, func(s *server) bool { return s.r.Status().Joint }) // who has not heard that it is over needs the old voter
		return poll.Expect(voters == 3 && !joint, "%+v", s.Members)
	})
	servers[1].r.Close() // the one that was restored: the other two are a majority
	servers[0].add(5)
	servers[2].wantSum(195, 21)
	servers[1].start()
	servers[1].wantSum(195, 21)
}

func TestDamagedBackupIsRefused(t *testing.T) {
	t.Parallel()
	r := startAlone(t, t.TempDir(), &sum{})
	if _, err := r.Do(within(t), number(3)); err != nil {
		t.Fatal(err)
	}
	var backup bytes.Buffer
	if _, err := r.Backup(within(t), &backup); err != nil {
		t.Fatal(err)
	}
	whole := backup.Bytes()
	for at := 0; at < len(whole); at += 1 + len(whole)/60 {
		bad := bytes.Clone(whole)
		bad[at] ^= 0x40
		dir := filepath.Join(t.TempDir(), "x")
		info, err := offline.Restore(offline.RestoreConfig{Dir: dir, ServerID: 1}, bytes.NewReader(bad))
		_, statErr := os.Stat(filepath.Join(dir, datadir.IdentityFile))
		if head := bytes.IndexByte(whole[len("gopherwood backup 1\n"):], '\n') + len("gopherwood backup 1\n"); at > len("gopherwood backup 1\n") && at < head && err == nil {
			continue // in the words of the head, which only people read
		}
		if err == nil || statErr == nil {
			t.Errorf("byte %d of %d changed: restored %+v (%v)", at, len(whole), info, statErr)
		}
	}
	for _, n := range []int{0, 5, len("gopherwood backup 1\n"), len(whole) / 2, len(whole) - 1} {
		if _, err := offline.Restore(offline.RestoreConfig{Dir: filepath.Join(t.TempDir(), "x"), ServerID: 1}, bytes.NewReader(whole[:n])); err == nil {
			t.Errorf("the first %d bytes of %d are restored", n, len(whole))
		}
	}
}

func TestLogIsReadForPeople(t *testing.T) {
	r := startAlone(t, t.TempDir(), &sum{})
	if _, err := r.Do(within(t), number(3)); err != nil {
		t.Fatal(err)
	}
	log, err := r.Log(within(t), 0, 100)
	if err != nil {
		t.Fatal(err)
	}
	var kinds []string
	for _, e := range log.Entries {
		kinds = append(kinds, string(e.Kind))
		for _, c := range e.Commands {
			if !bytes.Equal(c.Data, number(3)) || c.Number != 1 || uint64(c.Origin) != r.Origin() || e.TimeMs == 0 {
				t.Errorf("entry %+v", e)
			}
		}
	}
	if got := strings.Join(kinds, " "); got != "empty batch" || log.First != 2 || log.Last != 3 {
		t.Errorf("the log is %q from %d to %d", got, log.First, log.Last)
	}
}

func TestProgressOfReplay(t *testing.T) {
	dir := t.TempDir()
	r := startAlone(t, dir, &sum{})
	for range 5 {
		if _, err := r.Do(within(t), number(1)); err != nil {
			t.Fatal(err)
		}
	}
	r.Close()
	gate := &gated{open: make(chan struct{})}
	r = startAlone(t, dir, gate)
	waitPhase := func(want meter.Phase) {
		t.Helper()
		poll.NoError(t, fmt.Sprint("the phase is ", want), func() error {
			p := r.Progress()
			return poll.Expect(p.Phase == want, "it is %v", p)
		})
	}
	waitPhase(meter.Replaying)
	if p := r.Progress(); p.Total < 5 || p.Done >= p.Total {
		t.Errorf("while replaying: %+v", p)
	}
	close(gate.open)
	waitPhase(meter.Running)
	if p := r.Progress(); p.Commands != 5 || p.Replayed <= 0 || p.Loaded != 0 {
		t.Errorf("afterwards: %+v", p)
	}
	if err := r.Snapshot(within(t)); err != nil {
		t.Fatal(err)
	}
	r.Close()
	r = startAlone(t, dir, &sum{})
	waitPhase(meter.Running)
	if p := r.Progress(); p.Commands != 0 || p.Loaded <= 0 {
		t.Errorf("after a snapshot: %+v", p)
	}
}

// gated is a sum that applies nothing until it is opened.
type gated struct {
	sum
	open chan struct{}
}

func (g *gated) Apply(c Command) any {
	<-g.open
	return g.sum.Apply(c)
}

// A service that embeds replica gets nothing of ZooKeeper into its binary.
func TestNothingOfZooKeeperComesAlong(t *testing.T) {
	out, err := exec.Command("go", "list", "-deps", "gopherwood/internal/engine/replica", "gopherwood/replica/admin", "gopherwood/examples/kv", "gopherwood/examples/fsmaster/raftha").Output()
	if err != nil {
		t.Fatal(err)
	}
	seen := false
	for dep := range strings.Lines(string(out)) {
		dep = strings.TrimSpace(dep)
		seen = seen || dep == "gopherwood/internal/engine/node"
		for _, zookeeper := range []string{"zk", "client", "internal/coord"} {
			if dep == "gopherwood/"+zookeeper || strings.HasPrefix(dep, "gopherwood/"+zookeeper+"/") {
				t.Errorf("%s comes along", dep)
			}
		}
	}
	if !seen {
		t.Errorf("go list does not say what there is: %s", out)
	}
}
