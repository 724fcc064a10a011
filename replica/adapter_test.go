package replica

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"testing"

	"gopherwood/internal/engine/fsm"
	"gopherwood/internal/engine/node"
)

// scribbler keeps its commands, and then overwrites them.
type scribbler struct{ commands []string }

func (s *scribbler) Apply(c Command) any {
	s.commands = append(s.commands, string(c.Data))
	clear(c.Data) // as an in-place decoder would
	_ = append(c.Data, "overwritten"...)
	return nil
}

func (*scribbler) View() (View, error)     { return nil, errors.ErrUnsupported }
func (*scribbler) Restore(io.Reader) error { return nil }

// The leader sends a lagging member the entries that it has applied itself.
func TestChangedCommandStaysWholeInTheLog(t *testing.T) {
	sm, entry := &scribbler{}, []byte("command, and the next one")
	adapt(sm, true).Apply(node.Command{Data: entry[:7]})
	if string(entry) != "command, and the next one" || sm.commands[0] != "command" {
		t.Errorf("the log has %q, and the state machine got %q", entry, sm.commands)
	}
}

func TestChangedLargeCommandStopsTheMember(t *testing.T) {
	cfg := Config{
		Dir: t.TempDir(), ServerID: 1, Peers: map[uint16]string{1: "127.0.0.1:0"}, Joinable: true,
		Logger: slog.New(slog.DiscardHandler),
	}
	r, err := Start(cfg, &scribbler{})
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	command := strings.Repeat("x", maxCopiedCommandBytes+1)
	if _, err := r.Do(t.Context(), []byte(command)); !errors.Is(err, ErrClosed) {
		t.Fatalf("Do: %v", err)
	}
	stop, ok := r.Err().(*MachineError)
	if !ok || stop.Panic != commandChanged || stop.Machine != "*replica.scribbler" || stop.Command.Server != 1 {
		t.Fatalf("it stopped with %v", r.Err())
	}
	r.Close()
	stored := &scribbler{}
	if _, err := Read(cfg.Dir, stored); err != nil || len(stored.commands) != 1 || stored.commands[0] != command {
		t.Errorf("the log has %d commands, or another one: %v", len(stored.commands), err)
	}
}

// observant implements the optional interfaces that the adapter has to translate, and one that it need not.
type observant struct {
	scribbler
	calls []string
}

func (o *observant) LeaderChanged(l Leadership) { o.calls = append(o.calls, fmt.Sprint(l)) }
func (o *observant) Message(from uint64, data []byte) {
	o.calls = append(o.calls, fmt.Sprint(from, data))
}
func (o *observant) Tick(nowMs int64) { o.calls = append(o.calls, fmt.Sprint(nowMs)) }

func (o *observant) MembersChanged(members []Member, joint bool) {
	o.calls = append(o.calls, fmt.Sprint(members, joint))
}

func TestOptionalInterfacesPassTheAdapter(t *testing.T) {
	if got := fsm.Describe(adapt(&scribbler{}, false)).Interfaces(); got != nil {
		t.Errorf("a plain state machine has %v", got)
	}
	o := &observant{}
	m := fsm.Describe(adapt(o, false))
	if got := fmt.Sprint(m.Interfaces()); got != "[LeaderObserver MembersObserver MessageHandler Ticker]" {
		t.Fatalf("it has %s", got)
	}
	m.LeaderObserver.LeaderChanged(node.Leadership{Leader: 7, Term: 3, Mine: true})
	m.MessageHandler.Message(7, []byte{1})
	m.Ticker.Tick(9)
	m.MembersObserver.MembersChanged(convert([]Member{{1, 7, "a", "b", true, false}}, Member.internal), true)
	if got := strings.Join(o.calls, "; "); got != "{7 3 true}; 7 [1]; 9; [{1 7 a b true false}] true" {
		t.Errorf("it was told %s", got)
	}
}

type counting struct {
	scribbler
	sum uint64
}

func (c *counting) Apply(command Command) any {
	c.sum += command.Index
	return nil
}

// BenchmarkApplyThroughAdapter measures what the public contract costs for each command.
func BenchmarkApplyThroughAdapter(b *testing.B) {
	sm := fsm.Describe(adapt(&counting{}, false)).StateMachine
	c := node.Command{Index: 1, Data: make([]byte, 100)}
	b.ReportAllocs()
	for b.Loop() {
		sm.Apply(c)
	}
}
