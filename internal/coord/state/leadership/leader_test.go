package leadership

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/coord/wire"
	"gopherwood/internal/platform/member"
	"gopherwood/zk"
)

// stage is a Leader of server 1 with a tree of its own, and what it does to its server, line by line. A command that it
// proposes is applied at once, in its own term.
type stage struct {
	t     *testing.T
	tree  *tree.Tree
	l     *Leader
	index uint64
	term  uint64
	ms    int64
	hears [4][]int64           // by server: the sessions that it hears from; nil: it reports nothing
	busy  bool                 // the replica takes no commands
	begun func(zk.Code, error) // of the change of members that is asked for
	out   strings.Builder
}

// TestStories runs testdata/scripts/*.txt. A line is a command, what the leader does follows after "→".
//
//	lead TERM, follow            this server leads, or no longer
//	at MS                        time passes until then, ten ticks a second
//	clock MS                     the clock is put to that, and ticks
//	members ID=HOST:PORT[/o] …   raft's members; /o: an observer, /g: a guest
//	session ID TIMEOUT SERVER    a session of a client of that server
//	hears SERVER SESSION …       from now on a server hears from those sessions, and reports
//	silent SERVER                a server reports no more
//	address SERVER HOST:PORT     a server says where its clients reach it
//	container PATH               one that has had a child
//	ttl PATH MS                  a TTL node
//	sweep MS                     the clock shows that between two ticks, and the server sweeps
//	reconfig SERVER NUMBER LEAVING JOINING    a client wants other members; - is none
//	begun, refused               the replica makes the change, or does not
//	absent SERVER …              it does not, for these servers are not there
//	busy, free                   the replica takes no commands, or does again
//	config                       shows /zookeeper/config
//	configured LINE …            the server.N lines of the leader's configuration
func TestStories(t *testing.T) {
	files, err := filepath.Glob("testdata/scripts/*.txt")
	if err != nil || len(files) == 0 {
		t.Fatal("no scripts", err)
	}
	for _, file := range files {
		t.Run(filepath.Base(file), func(t *testing.T) {
			raw, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			s := newStage(t)
			var out strings.Builder
			for line := range strings.Lines(string(raw)) {
				if strings.HasPrefix(line, "  → ") {
					continue
				}
				out.WriteString(line)
				if f := strings.Fields(line); len(f) > 0 && f[0][0] != '#' {
					s.out.Reset()
					s.run(f)
					out.WriteString(s.out.String())
				}
			}
			if *rewrite {
				if err := os.WriteFile(file, []byte(out.String()), 0o644); err != nil {
					t.Fatal(err)
				}
			} else if out.String() != string(raw) {
				t.Errorf("output differs (-rewrite accepts it):\n%s", out.String())
			}
		})
	}
}

func newStage(t *testing.T) *stage {
	s := &stage{t: t, tree: tree.New(tree.Options{}), index: 10}
	configured, _ := member.ParseConfig("server.1=a:2888:3888\nserver.2=b:2888:3888\nserver.3=c:2888:3888\n")
	log := slog.New(slog.NewTextHandler(logLine{s}, &slog.HandlerOptions{ReplaceAttr: func(_ []string, a slog.Attr) slog.Attr {
		if a.Key == slog.TimeKey || a.Key == slog.LevelKey {
			return slog.Attr{}
		}
		return a
	}}))
	s.l = New(Options{
		Configured: configured, TickMs: 2000, PauseMs: 1000, ReportMs: 500, ReapMs: 60_000, MaxReap: 100, LeastVotes: 2, Log: log, Often: log.Info,
	}, s, s.tree)
	return s
}

// logLine puts what is logged into the output.
type logLine struct{ s *stage }

func (w logLine) Write(b []byte) (int, error) {
	w.s.say("%s", bytes.TrimSpace(b))
	return len(b), nil
}

func (s *stage) say(format string, args ...any) { fmt.Fprintf(&s.out, "  → "+format+"\n", args...) }

func (s *stage) number(text string) int64 {
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		s.t.Fatal(err)
	}
	return n
}

// server is the raft id of a server that a script names.
func (s *stage) server(text string) member.ID { return member.MakeID(uint16(s.number(text)), 1) }

func (s *stage) run(f []string) {
	switch f[0] {
	case "lead":
		s.term = uint64(s.number(f[1]))
		s.l.LeaderChanged(Leadership{Leader: s.server("1"), Term: s.term, Mine: true})
	case "follow":
		s.l.LeaderChanged(Leadership{Leader: s.server("2"), Term: s.term + 1})
	case "at":
		for to := s.number(f[1]); s.ms < to; {
			s.tick(s.ms + 100)
		}
	case "clock":
		s.tick(s.number(f[1]))
	case "members":
		var members []Member
		for _, m := range f[1:] {
			id, addr, _ := strings.Cut(m, "=")
			addr, observer := strings.CutSuffix(addr, "/o")
			addr, guest := strings.CutSuffix(addr, "/g")
			members = append(members, Member{Server: uint64(s.number(id)), PeerAddr: addr, Observer: observer, Guest: guest})
		}
		s.l.MembersChanged(members, false)
	case "session":
		owner := member.MakeID(uint16(s.number(f[3])), 9)
		c := tree.Command{Kind: tree.KindCreateSession, Session: s.number(f[1]), Timeout: int32(s.number(f[2]))}
		s.apply(&c, uint64(owner))
		s.l.SessionOpened(c.Session, c.Timeout)
	case "hears":
		heard := []int64{}
		for _, id := range f[2:] {
			heard = append(heard, s.number(id))
		}
		s.hears[s.number(f[1])] = heard
	case "silent":
		s.hears[s.number(f[1])] = nil
	case "address":
		s.l.Message(s.server(f[1]), AddressReport(f[2]))
	case "configured":
		s.l.opts.Configured, _ = member.ParseConfig(strings.Join(f[1:], "\n"))
	case "container":
		session := int64(s.index)
		s.apply(&tree.Command{Kind: tree.KindCreateSession, Session: session, Timeout: 10_000}, 0)
		child := f[1] + "/x"
		for _, op := range []tree.Op{{Code: zk.OpCreateContainer, Path: f[1], Mode: zk.ModeContainer, ACL: zk.OpenACL()}, {Code: zk.OpCreate, Path: child, ACL: zk.OpenACL()},
			{Code: zk.OpDelete, Path: child, Version: -1}} {
			s.apply(&tree.Command{Kind: tree.KindWrite, Session: session, Ops: []tree.Op{op}}, 0)
		}
	case "ttl":
		session := int64(s.index)
		s.apply(&tree.Command{Kind: tree.KindCreateSession, Session: session, Timeout: 10_000}, 0)
		op := tree.Op{Code: zk.OpCreateTTL, Path: f[1], Mode: zk.ModeTTL, TTL: s.number(f[2]), ACL: zk.OpenACL()}
		s.apply(&tree.Command{Kind: tree.KindWrite, Session: session, Ops: []tree.Op{op}}, 0)
	case "sweep":
		s.ms = s.number(f[1])
		s.l.Sweep(s.ms)
	case "reconfig":
		req := wire.ReconfigRequest{CurConfigID: -1}
		if f[3] != "-" {
			req.LeavingServers = []byte(f[3])
		}
		if f[4] != "-" {
			req.JoiningServers = []byte(f[4])
		}
		s.l.Message(s.server(f[1]), ReconfigMessage(uint64(s.number(f[2])), req.Append(nil)))
	case "begun":
		s.begun(zk.OK, nil)
	case "refused":
		s.begun(zk.ErrNewConfigNoQuorum, errors.New("a server is not there"))
	case "absent":
		e := &AbsentError{Err: errors.New("some are not there")}
		for _, id := range f[1:] {
			e.Servers = append(e.Servers, uint64(s.number(id)))
		}
		s.begun(zk.ErrNewConfigNoQuorum, e)
	case "busy", "free":
		s.busy = f[0] == "busy"
	case "config":
		data, _, _ := s.tree.Get(ConfigPath, everything)
		for line := range strings.Lines(string(data)) {
			s.say("%s", strings.TrimSpace(line))
		}
	default:
		s.t.Fatalf("no command %q", f)
	}
}

// tick is a moment. Every fifth time servers report.
func (s *stage) tick(ms int64) {
	s.ms = ms
	s.l.Clock(ms)
	if ms%500 == 0 {
		for id, heard := range s.hears {
			if heard == nil {
				continue
			}
			for data := range SessionReports(heard) {
				s.l.Message(member.MakeID(uint16(id), 1), data)
			}
		}
	}
	s.l.Tick()
}

func (s *stage) apply(c *tree.Command, origin uint64) {
	s.index++
	var res tree.Result
	s.tree.Apply(tree.Env{Index: s.index, Term: s.term, TimeMs: s.ms, Origin: origin}, c, &res)
	if res.Code != zk.OK {
		s.say("applied: %v", res.Code)
	}
	for _, e := range res.Closed {
		s.l.SessionEnded(e.ID)
	}
}

// Propose implements Host.
func (s *stage) Propose(c *tree.Command, done func()) error {
	if s.busy {
		return errors.New("busy")
	}
	switch c.Kind {
	case tree.KindExpire:
		s.say("%d ms: expire %v in term %d", s.ms, c.Sessions, c.Term)
	case tree.KindReap:
		var paths []string
		for _, op := range c.Ops {
			paths = append(paths, op.Path)
		}
		s.say("%d ms: reap %v in term %d", s.ms, paths, c.Term)
	case tree.KindConfig:
		s.say("%d ms: write /zookeeper/config", s.ms)
	case tree.KindLevel:
		s.say("%d ms: raise the level to %d", s.ms, c.Level)
	default:
		s.t.Errorf("a command of kind %d", c.Kind)
	}
	s.apply(c, uint64(s.server("1")))
	if done != nil {
		done()
	}
	return nil
}

// Reconfigure implements Host.
func (s *stage) Reconfigure(target member.Lines, done func(zk.Code, error)) {
	s.say("make the members %v", target.IDs())
	s.begun = done
}

// Reached implements Host.
func (s *stage) Reached() string { return "" }

// Tell implements Host.
func (s *stage) Tell(to member.ID, data []byte) {
	number, code, ok := ParseOutcome(data)
	if !ok {
		s.t.Errorf("datagram %x", data)
	}
	answer := code.Error()
	if code == AskAgain {
		answer = "ask again"
	}
	s.say("tell server %d of request %d: %s", to.Server(), number, answer)
}

// TestReportsArePartial: more sessions than a datagram holds come in several, none is lost, and silence makes one, too.
func TestReportsArePartial(t *testing.T) {
	for _, n := range []int{0, 1, maxReportIDs, 2*maxReportIDs + 1} {
		l := New(Options{TickMs: 2000}, nil, tree.New(tree.Options{}))
		l.LeaderChanged(Leadership{Leader: 1 << 48, Term: 1, Mine: true})
		heard := make([]int64, n)
		for i := range heard {
			heard[i] = int64(i + 1)
			l.SessionOpened(heard[i], 4000)
		}
		l.Clock(3000)
		l.live.nowMs = 3000
		datagrams := slices.Collect(SessionReports(heard))
		if want := max(1, (n+maxReportIDs-1)/maxReportIDs); len(datagrams) != want {
			t.Errorf("%d sessions in %d datagrams, not %d", n, len(datagrams), want)
		}
		for _, d := range datagrams {
			l.Message(2<<48, append(d, 7, 0)) // 0.5.0 appends its feature levels
		}
		l.Expiries(func(id, dueMs int64) bool {
			if dueMs != 8000 {
				t.Errorf("session %d of %d is due at %d: it was not heard", id, n, dueMs)
			}
			return dueMs == 8000
		})
	}
}

// TestMalformedMessages: whatever comes from another server changes nothing that it does not say.
func TestMalformedMessages(t *testing.T) {
	s := newStage(t)
	s.run([]string{"lead", "1"})
	for _, data := range [][]byte{nil, {}, {0}, {9, 1, 2}, {kindReconfig}, {kindReconfig, 1, 2, 3}, {kindSessions, 1, 2}, {kindOutcome}, outcomeMessage(1, zk.OK),
		append([]byte{kindAddress}, strings.Repeat("x", maxAddressBytes+1)...)} {
		s.l.Message(s.server("2"), data)
	}
	if got := s.out.String(); got != "" || len(s.l.addrs) != 0 {
		t.Errorf("%s%v", got, s.l.addrs)
	}
	s.l.Message(s.server("2"), append([]byte{kindReconfig}, make([]byte, 9)...)) // a number, and no request
	if got := s.out.String(); got != "  → tell server 2 of request 0: "+zk.ErrBadArguments.Error()+"\n" {
		t.Errorf("%s", got)
	}
	if _, _, ok := ParseOutcome([]byte{kindOutcome, 1}); ok {
		t.Error("half an answer is one")
	}
}
