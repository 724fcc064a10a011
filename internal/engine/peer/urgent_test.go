package peer

import (
	"testing"
	"time"
)

func datagram(text string) *Message {
	return &Message{Kind: KindApp, From: id1, To: id2, App: []byte(text)}
}

// holder is a Handler that is stuck in the first message that is not urgent, as a reader is behind a saturated link.
type holder struct {
	*recorder
	release chan struct{}
}

func (h holder) Deliver(m *Message) {
	if !m.IsUrgent() {
		<-h.release
	}
	h.recorder.Deliver(m)
}

func TestUrgentMessagesOvertake(t *testing.T) {
	release := make(chan struct{})
	a, b := start(t, 1, nil), start(t, 2, func(c *Config, r *recorder) { c.Handler = holder{r, release} })
	defer close(release)
	link(t, a, b)
	guarded.Until(t, "an urgent connection", (*a.peers.Load())[2].urgent.connected)
	a.Send(2, NewNotice(id1, 2, TopicProgress, nil))
	for _, text := range []string{"first", "second"} {
		a.Send(2, datagram(text))
	}
	for _, want := range []string{"first", "second"} {
		if m := receive(t, b.messages, want); string(m.App) != want {
			t.Fatalf("got %q, want %q", m.App, want)
		}
	}
}

func TestUrgentConnectionEndsWithTheMainOne(t *testing.T) {
	a := start(t, 1, nil)
	h := hello{purpose: purposeUrgent, from: 2, to: 1, identity: identity{raftID: id2, clusterID: 0xc1}, instance: rawInstance}
	if err := greet(dialRaw(t, a.addr()), h, guard); refusalOf(err) != RefusedAlone {
		t.Fatalf("without a main connection: %v", err)
	}
	main, urgent := dialGreeted(t, a, purposeMessages), dialRaw(t, a.addr())
	if err := greet(urgent, h, guard); err != nil {
		t.Fatal(err)
	}
	urgent.SetDeadline(time.Now().Add(guard))
	main.Close()
	a.wantEvents(t, "up "+who(2, id2), "down "+who(2, id2))
	urgent.Write(appendFrame(nil, datagram("late")))
	wantClosed(t, urgent)
	if len(a.messages) > 0 {
		t.Error("a message was delivered after PeerDown")
	}
}
