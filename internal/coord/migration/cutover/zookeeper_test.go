package cutover

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/adler32"
	"io"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"gopherwood/client"
	"gopherwood/internal/coord/fakezk"
	"gopherwood/internal/coord/wire"
	"gopherwood/internal/platform/member"
	"gopherwood/zk"
)

// listen starts a ZooKeeper on a loopback port, which is all three ports of its line.
func listen(t *testing.T) (*fakezk.Server, member.Line) {
	t.Helper()
	s := fakezk.New()
	t.Cleanup(s.Close)
	addr, err := s.Listen()
	if err != nil {
		t.Fatal(err)
	}
	host, text, _ := net.SplitHostPort(addr)
	port, _ := member.ParsePort(text)
	return s, member.Line{ID: 1, Host: host, PeerPort: port, ElectPort: port, ClientPort: port}
}

func TestLiveReconfig(t *testing.T) {
	const members = "server.1=a:1:2,server.2=b:1:2"
	for _, tc := range []struct {
		name    string
		verdict fakezk.Verdict
		want    error
		unknown bool
	}{
		{"refused", fakezk.Verdict{Code: zk.ErrReconfigDisabled}, zk.ErrReconfigDisabled, false},
		{"lost reply", fakezk.Verdict{Fate: fakezk.DropAfter}, zk.ErrConnectionLoss, true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			s, l := listen(t)
			s.Hook(func(r fakezk.Request) fakezk.Verdict {
				if r.Op != zk.OpReconfig {
					return fakezk.Verdict{}
				}
				return tc.verdict
			})
			z := LiveZooKeeper{Auth: []client.Auth{{Scheme: "digest", Auth: []byte("super:secret")}}}
			err := z.Reconfig(t.Context(), []string{l.ClientAddr()}, members)
			if !errors.Is(err, tc.want) || client.OutcomeUnknown(err) != tc.unknown {
				t.Errorf("error = %v, want %v with outcome unknown: %v", err, tc.want, tc.unknown)
			}
			var ops []zk.OpCode
			for _, r := range s.Log() {
				if r.Op == zk.OpReconfig || r.Op == zk.OpAuth && len(ops) == 0 { // a reconnect authenticates again
					ops = append(ops, r.Op)
				}
			}
			if !slices.Equal(ops, []zk.OpCode{zk.OpAuth, zk.OpReconfig}) {
				t.Errorf("requests = %v, want auth, then one reconfig", ops)
			}
		})
	}
}

func TestLiveReconfigFailsBeforeSending(t *testing.T) {
	s, l := listen(t)
	addrs := []string{l.ClientAddr()}
	err := LiveZooKeeper{Auth: []client.Auth{{Scheme: "unknown", Auth: []byte("scheme")}}}.Reconfig(t.Context(), addrs, "server.1=a:1:2")
	if !errors.Is(err, zk.ErrAuthFailed) || client.OutcomeUnknown(err) {
		t.Errorf("rejected identity: error = %v, want %v", err, zk.ErrAuthFailed)
	}
	if slices.ContainsFunc(s.Log(), func(r fakezk.Request) bool { return r.Op == zk.OpReconfig }) {
		t.Error("a reconfig was sent")
	}
}

func TestLiveSrvrAndIsDown(t *testing.T) {
	var z LiveZooKeeper
	s, l := listen(t)
	s.Word("srvr", "Mode: leader\n")
	if text, down := z.Srvr(t.Context(), l), z.IsDown(l); !strings.Contains(text, "Mode: leader") || down {
		t.Errorf("running: srvr = %q, down = %v", text, down)
	}
	noClientPort := l
	noClientPort.ClientPort = 0
	if text := z.Srvr(t.Context(), noClientPort); text != "" {
		t.Errorf("without a client port: srvr = %q", text)
	}
	s.Close()
	if text, down := z.Srvr(t.Context(), l), z.IsDown(l); text != "" || !down {
		t.Errorf("stopped: srvr = %q, down = %v", text, down)
	}
}

// transactionLog is a ZooKeeper log whose transactions 1 to last each open a session.
func transactionLog(last int64) []byte {
	b := []byte("ZKLG\x00\x00\x00\x02\x00\x00\x00\x00\x00\x00\x00\x00")
	for zxid := int64(1); zxid <= last; zxid++ {
		r := wire.AppendInt64(nil, zxid) // session
		r = wire.AppendInt32(r, 0)       // cxid
		r = wire.AppendInt64(r, zxid)
		r = wire.AppendInt64(r, 1000) // time
		r = wire.AppendInt32(r, int32(zk.OpCreateSession))
		r = wire.AppendInt32(r, 5000) // timeout
		b = binary.BigEndian.AppendUint64(b, uint64(adler32.Checksum(r)))
		b = binary.BigEndian.AppendUint32(b, uint32(len(r)))
		b = append(append(b, r...), 'B')
	}
	return append(b, make([]byte, 64)...)
}

func TestLiveReadLog(t *testing.T) {
	dir := t.TempDir()
	if _, err := (LiveZooKeeper{}).ReadLog(filepath.Join(dir, "absent"), 1, io.Discard); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("error = %v, want %v", err, fs.ErrNotExist)
	}
	if err := os.Mkdir(filepath.Join(dir, "version-2"), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "version-2", "log.1"), transactionLog(5), 0o644); err != nil {
		t.Fatal(err)
	}
	var all, tail bytes.Buffer
	for from, w := range map[int64]*bytes.Buffer{1: &all, 4: &tail} {
		if last, err := (LiveZooKeeper{}).ReadLog(dir, from, w); last != 5 || err != nil {
			t.Errorf("from %d: last = %d, %v; want 5", from, last, err)
		}
	}
	if tail.Len() <= 1 || tail.Len() >= all.Len() || !bytes.HasSuffix(all.Bytes(), tail.Bytes()) {
		t.Errorf("from 4: %x\nis not the end of\n%x", tail.Bytes(), all.Bytes())
	}
}

func TestLiveAccess(t *testing.T) {
	auth := []client.Auth{{Scheme: "digest", Auth: []byte("super:secret")}}
	for _, tc := range []struct {
		name                        string
		anonymous, proved, reconfig zk.Code
		wantWrite, wantReconfig     error
	}{
		{"allowed", zk.ErrNoAuth, zk.ErrBadVersion, zk.ErrBadVersion, nil, nil},
		{"wrong password", zk.ErrNoAuth, zk.ErrNoAuth, zk.ErrBadVersion, zk.ErrNoAuth, nil},
		{"disabled", zk.ErrNoAuth, zk.ErrBadVersion, zk.ErrReconfigDisabled, nil, zk.ErrReconfigDisabled},
	} {
		s, l := listen(t)
		writes := []zk.Code{tc.anonymous, tc.proved}
		s.Hook(func(r fakezk.Request) (v fakezk.Verdict) {
			switch r.Op {
			case zk.OpSetData:
				v.Code, writes = writes[0], writes[1:]
			case zk.OpReconfig:
				v.Code = tc.reconfig
			}
			return v
		})
		a, err := LiveZooKeeper{Auth: auth}.Access(t.Context(), []string{l.ClientAddr()})
		if err != nil || !errors.Is(a.Write, tc.wantWrite) || !errors.Is(a.Reconfig, tc.wantReconfig) || a.SkipACL || a.SkipACLUnknown {
			t.Errorf("%s: %+v, %v", tc.name, a, err)
		}
		if log := s.Log(); log[len(log)-1].Op != zk.OpCloseSession {
			t.Errorf("%s: the session was not closed", tc.name)
		}
	}
}

func TestLiveInspectAsksForAnyTimeout(t *testing.T) {
	_, l := listen(t)
	for _, timeout := range []time.Duration{shortestSession, longestSession} {
		if x, err := (LiveZooKeeper{}).Inspect(t.Context(), l, timeout); x.SessionTimeout == 0 {
			t.Errorf("%v: %+v, %v", timeout, x, err)
		}
	}
}

func TestReadConfigs(t *testing.T) {
	dir := t.TempDir()
	write := func(text string) []string {
		name := filepath.Join(dir, "zoo.cfg")
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return []string{name}
	}
	got, err := ReadConfigs(write("\xef\xbb\xbfsyncEnabled = false\r\ndataDir=/absent\r\ndynamicConfigFile=/absent/zoo.cfg.dynamic.1\r\n"))
	if err != nil || !got[0].skipsObserverLog() {
		t.Error(got, err)
	}
	for _, paths := range [][]string{write("server.1=a:1:2\n"), {dir}, {filepath.Join(dir, "absent")}} {
		if _, err := ReadConfigs(paths); !isUsage(err) {
			t.Errorf("%s: %v", paths, err)
		}
	}
}
