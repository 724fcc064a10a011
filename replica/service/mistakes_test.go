package service

import (
	"strings"
	"testing"
	"time"

	"gopherwood/replica"
)

func TestClientKeepsToItsDeployment(t *testing.T) {
	t.Parallel()
	production, staging := standalone(t, Options{}), standalone(t, Options{})
	client := clientOf(t, production)
	got(add.Do(bounded(t), client, "a")).is(t, 1)
	got(add.Do(bounded(t), clientOf(t, staging), "b")).is(t, 1) // its session has the same ID
	client.members, client.current = []string{staging.options.Advertise}, staging.options.Advertise

	if n, err := add.Do(briefly(t), client, "b"); err == nil {
		t.Errorf("the other deployment has answered %d", n)
	}
	got(total.Read(briefly(t), client, "b")).fails(t, ErrUnavailable)
	got(total.Read(bounded(t), staging, "b")).is(t, 1)
}

func TestSequenceNumberOfAnotherCommandIsRefused(t *testing.T) {
	s := newStepped()
	session := s.open(t)
	step[int](s, request{op: add.op, session: session, sequence: 1}, "a").is(t, 1)
	step[string](s, request{op: sign.op, session: session, sequence: 1}, none{}).fails(t, ErrInvalid)
	step[int](s, request{op: add.op, session: session, sequence: 1}, "a").is(t, 1)
}

func TestQueryThatPanicsReturnsAnError(t *testing.T) {
	t.Parallel()
	client := clientOf(t, standalone(t, Options{}))
	if _, err := crash.Read(bounded(t), client, none{}); err == nil || !strings.Contains(err.Error(), "panicked: crashed") {
		t.Fatalf("got %v", err)
	}
	got(add.Do(bounded(t), client, "a")).is(t, 1)
}

func TestOpenPeerPortNeedsConsent(t *testing.T) {
	cfg := replica.Config{Dir: t.TempDir(), ServerID: 1, Peers: map[uint16]string{1: "192.0.2.1:7001"}, Listen: ":0"}
	if _, err := Start(cfg, counters, Options{}); err == nil || !strings.Contains(err.Error(), "set Config.TLS") {
		t.Fatalf("got %v", err)
	}
}

func TestMapWithOmitemptyIsRefused(t *testing.T) {
	type state struct {
		Tags map[string]int `json:"tags,omitempty"`
	}
	text := panicOf(func() { Define[map[int]state, none](nil) })
	if !strings.Contains(text, "Tags would be decoded as nil") {
		t.Error(text)
	}
}

func TestSnapshotWithDataOfAnUnknownFieldIsRefused(t *testing.T) {
	type key struct{ A, B int }
	type kept struct{ Name string }
	type entry struct {
		Name  string
		Count float64
		Hash  [4]byte
		Time  time.Time
		List  []int
		Inner *struct{ On bool }
	}
	for want, e := range map[string]entry{
		"":        {Name: "unused fields", List: []int{}},
		`"Count"`: {Count: 0.5},
		`"Hash"`:  {Hash: [4]byte{3: 1}},
		`"Time"`:  {Time: time.Unix(1, 0)},
		`"List"`:  {List: []int{0, 1}},
		`"On"`:    {Inner: &struct{ On bool }{true}},
	} {
		var state map[key][]kept
		err := decodeState(item(must(encoder.Marshal(map[key][]entry{{1, 2}: {e, {}}}))), &state)
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: %v", e, err)
		}
	}
}
