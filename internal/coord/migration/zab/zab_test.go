package zab

import (
	"bufio"
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/iotest"

	"gopherwood/zk"
)

// follower is a Host that records its calls.
type follower struct{ said []string }

func (f *follower) say(format string, args ...any) {
	f.said = append(f.said, fmt.Sprintf(format, args...))
}

func (f *follower) Send(p *Packet) { f.say("> %d 0x%x %s", p.Kind, p.Zxid, hex.EncodeToString(p.Data)) }
func (f *follower) Txn(zxid int64, data []byte) error {
	f.say("txn 0x%x %s", zxid, data)
	return nil
}
func (f *follower) Exact(config string) error                        { f.say("exact %q", config); return nil }
func (f *follower) Follows()                                         { f.say("follows") }
func (f *follower) Heard(_ int64, add func(session int64, ms int32)) { add(7, 5000) }
func (f *follower) Revalidated(session int64, alive bool) {
	f.say("session %d alive %t", session, alive)
}
func (f *follower) Synced() { f.say("synced") }

const version = "\x00\x01\x00\x00"

// TestLearner goes through a connection: with a DIFF, and with a SNAP.
func TestLearner(t *testing.T) {
	for _, snapshot := range []bool{false, true} {
		f := &follower{}
		l := Join(Options{SID: 9, Zxid: 0x100000005, Epoch: 1}, f)
		give := func(kind Kind, zxid int64, data string) {
			t.Helper()
			if err := l.Receive(&Packet{Kind: kind, Zxid: zxid, Data: []byte(data)}); err != nil {
				t.Fatal(err)
			}
		}
		give(KindLeaderInfo, 3<<32, version)
		if snapshot {
			give(KindSnap, 0x300000001, "")
			if !l.Loads() {
				t.Fatal("nobody is told that the state comes")
			}
			l.Loaded()
		} else {
			give(KindDiff, 0x300000001, "")
		}
		give(KindProposal, 0x300000001, "a")
		give(KindProposal, 0x300000002, "b")
		give(KindCommit, 0x300000001, "")
		give(KindNewLeader, 3<<32, "server.1=…")
		give(KindCommit, 0x300000002, "")
		give(KindProposal, 0x300000003, "never committed here")
		give(KindUpToDate, -1, "")
		give(KindInform, 0x300000003, "c")
		give(KindPing, 0x300000004, "")
		give(KindInformActive, 0x300000004, "12345678d")
		give(KindRevalidate, -1, "\x00\x00\x00\x00\x00\x00\x00\x07\x01")
		give(KindSync, 0, "")
		l.Forward(7, 3, zk.OpDelete, []byte("x"), nil)
		want := []string{
			"> 16 0x100000000 0000000000000009000100000000000000000000",
			"> 18 0x100000005 ffffffff",
			"txn 0x300000001 a",
			"> 3 0x300000000 ",
			"txn 0x300000002 b",
			`exact "server.1=…"`, "> 3 0x300000000 ", "follows",
			"txn 0x300000003 c",
			"> 5 0x300000004 000000000000000700001388",
			"txn 0x300000004 d",
			"session 7 alive true", "synced",
			"> 1 0x-1 0000000000000007000000030000000278",
		}
		if !slices.Equal(f.said, want) || l.Epoch() != 3 {
			t.Errorf("snapshot %t:\n%s\nwant\n%s", snapshot, strings.Join(f.said, "\n"), strings.Join(want, "\n"))
		}
	}
}

// TestLearnerRefuses: an invalid packet from the leader ends the connection with a clear error.
func TestLearnerRefuses(t *testing.T) {
	info := Packet{Kind: KindLeaderInfo, Zxid: 3 << 32, Data: []byte(version)}
	diff := Packet{Kind: KindDiff}
	for name, packets := range map[string][]Packet{
		"no epoch":                     {{Kind: KindDiff}},
		"another protocol":             {{Kind: KindLeaderInfo, Zxid: 3 << 32, Data: []byte("\x00\x01\x00\x01")}},
		"an old leader":                {{Kind: KindLeaderInfo, Zxid: 1 << 32, Data: []byte(version)}},
		"no way to catch up":           {info, {Kind: KindPing}},
		"transactions to be forgotten": {info, {Kind: KindTrunc}},
		"nothing was proposed":         {info, diff, {Kind: KindCommit, Zxid: 1}},
		"another was proposed first":   {info, diff, {Kind: KindProposal, Zxid: 1}, {Kind: KindProposal, Zxid: 2}, {Kind: KindCommit, Zxid: 2}},
		"up to date too early":         {info, diff, {Kind: KindUpToDate}},
		"an unknown kind":              {info, diff, {Kind: 77}},
	} {
		l := Join(Options{Epoch: 2}, &follower{})
		for i := range packets {
			err := l.Receive(&packets[i])
			if last := i == len(packets)-1; (err != nil) != last {
				t.Errorf("%s: packet %d: %v", name, i, err)
			}
			if errors.Is(err, ErrTrunc) != (packets[i].Kind == KindTrunc) {
				t.Errorf("%s: %v", name, err)
			}
		}
	}
}

func TestPackets(t *testing.T) {
	all := []Packet{
		{Kind: KindPing, Zxid: -1},
		{Kind: KindPing, Zxid: 1 << 40, Data: []byte{}},
		{Kind: KindProposal, Zxid: 5, Data: bytes.Repeat([]byte("x"), 3*readBytes+1)},
		{Kind: KindRequest, Data: []byte("y"), Auth: []zk.ID{{Scheme: "digest", ID: "a:b"}, {Scheme: "", ID: ""}}},
	}
	var b []byte
	for i := range all {
		b = all[i].Append(b)
	}
	r := NewReader(iotest.HalfReader(bytes.NewReader(b)))
	for i := range all {
		var p Packet
		if err := r.Read(&p); err != nil || !reflect.DeepEqual(p, all[i]) {
			t.Fatalf("packet %d is %+.80v, %v", i, p, err)
		}
	}
	if err := r.Read(&Packet{}); err != io.EOF {
		t.Errorf("after the last: %v", err)
	}
	for _, bad := range []string{
		"\x00\x00\x00\x05\x00\x00\x00\x00\x00\x00\x00\x00\x7f\xff\xff\xff",
		"\x00\x00\x00\x05\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x7f\xff\xff\xff",
		"\x00\x00\x00\x05\x00\x00",
	} {
		if err := NewReader(strings.NewReader(bad)).Read(&Packet{}); err == nil || err == io.EOF {
			t.Errorf("%q: %v", bad, err)
		}
	}
	if err := EndOfState(bufio.NewReader(strings.NewReader("\x00\x00\x00\x0aBenWasHere"))); err != nil {
		t.Error(err)
	}
	if err := EndOfState(bufio.NewReader(strings.NewReader("\x00\x00\x00\x0aSomebody..."))); err == nil {
		t.Error("another end is taken")
	}
}
