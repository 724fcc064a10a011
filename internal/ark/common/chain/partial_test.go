package chain

import (
	"reflect"
	"slices"
	"testing"

	"gopherwood/internal/ark/common/topology"
)

var (
	overwrite = Change{Offset: 5, Data: []byte("new")}
	stored    = Change{Whole: true} // the host reads the chunk
)

// newSyncingChain returns a chain whose head has the chunk "a", and has begun to resync its successor. No message of
// that has been delivered.
func newSyncingChain(t *testing.T) *testChain {
	l := newTestChain(t, topology.Serving, topology.Out)
	l.write(1, 1, "a")
	l.run()
	l.reconfigure(topology.Serving, topology.Syncing)
	l.log = nil
	return l
}

func (l *testChain) change(seq uint64, chunk ChunkID, c Change) {
	l.request(Write{Request: Request{Client: 1, Seq: seq, IssuedAt: l.time()}, Chain: l.chain.Version, Chunk: chunk, Change: c})
}

// forwards checks the change of the one Update in flight, and returns that.
func (l *testChain) forwards(want Change) *Message {
	l.Helper()
	updates := slices.DeleteFunc(slices.Clone(l.mail), func(m *Message) bool { return m.Kind != Update })
	if len(updates) != 1 {
		l.Fatalf("%d updates are in flight", len(updates))
	}
	if got := updates[0].Change; !reflect.DeepEqual(got, want) {
		l.Errorf("forwarded %+v, want %+v", got, want)
	}
	return updates[0]
}

// resend lets the time pass after which the head repeats an Update.
func (l *testChain) resend() {
	l.now += 2 * times.Resend
	l.renewLeases()
	l.targets[1].Tick(l.now)
}

func TestChangeForSyncing(t *testing.T) {
	data := []byte("data")
	pieces := Change{Data: data, Pieces: []Piece{{Offset: 9, Length: len(data)}}}
	for _, tt := range []struct {
		name         string
		synced       bool
		chunk        ChunkID
		change, want Change
	}{
		{"overwrite", true, "a", overwrite, overwrite},
		{"overwrite of the start", true, "a", Change{Data: data}, Change{Data: data}},
		{"pieces", true, "a", pieces, pieces},
		{"truncation", true, "a", Change{Truncate: true, Offset: 1}, Change{Truncate: true, Offset: 1}},
		{"removal", true, "a", Change{Remove: true}, Change{Whole: true, Remove: true}},
		{"before the copy", false, "a", overwrite, stored},
		{"start before the copy", false, "a", Change{Data: data}, stored},
		{"replacement before the copy", false, "a", Change{Whole: true, Data: data}, Change{Whole: true, Data: data}},
		{"new chunk", true, "b", Change{Data: data}, Change{Whole: true, Data: data}},
		{"new chunk with a gap", true, "b", overwrite, stored},
		{"new chunk of pieces", true, "b", pieces, stored},
	} {
		t.Run(tt.name, func(t *testing.T) {
			l := newSyncingChain(t)
			if tt.synced {
				l.run()
				l.want("2 has a in 1.1")
			}
			l.change(2, tt.chunk, tt.change)
			l.forwards(tt.want)
			l.run()
			l.want("2 has "+string(tt.chunk)+" in 2.2", "1 has "+string(tt.chunk)+" in 2.2", "1.2: ok")
		})
	}
}

// TestPartialUpdateFallsBack: an update that is not acknowledged is resent whole.
func TestPartialUpdateFallsBack(t *testing.T) {
	restart := func(l *testChain, has ...Stored) {
		l.start(2, has...)
		l.renewLeases()
	}
	for name, mishap := range map[string]func(*testChain, *Message){
		"lost message":  func(l *testChain, m *Message) { l.mail = nil },
		"another base":  func(_ *testChain, m *Message) { m.Base.Seq++ },
		"missing chunk": func(l *testChain, _ *Message) { restart(l) },
		"unverified chunk": func(l *testChain, _ *Message) {
			restart(l, Stored{ID: "a", Committed: l.hosts[1].Lookup("a").Committed})
		},
	} {
		t.Run(name, func(t *testing.T) {
			l := newSyncingChain(t)
			l.run()
			l.log = nil
			l.change(2, "a", overwrite)
			mishap(l, l.forwards(overwrite))
			l.run()
			l.want()
			l.resend()
			l.forwards(stored)
			l.run()
			l.want("2 has a in 2.2", "1 has a in 2.2", "1.2: ok")
			l.change(3, "a", overwrite)
			l.forwards(overwrite)
			l.run()
			l.want("2 has a in 2.3", "1 has a in 2.3", "1.3: ok")
		})
	}
}

// TestPartialUpdateIsAppliedOnce: the successor has committed it, but its Ack is lost.
func TestPartialUpdateIsAppliedOnce(t *testing.T) {
	l := newSyncingChain(t)
	l.run()
	l.log = nil
	l.change(2, "a", overwrite)
	duplicate := *l.forwards(overwrite)
	l.deliver()
	for _, done := range l.disks {
		done()
	}
	l.targets[2].Receive(l.now, l.mail[0]) // Safe
	duplicate.Seq += 100
	l.disks = nil
	l.targets[2].Receive(l.now, &duplicate)
	l.want("2 has a in 2.2")
	l.mail = nil
	l.resend()
	if l.deliver(); len(l.disks) > 0 {
		t.Error("the version is written again")
	}
	l.want("1 has a in 2.2", "1.2: ok")
}

// TestPartialUpdatesEndWithChainVersion: the successor may have lost its copy meanwhile.
func TestPartialUpdatesEndWithChainVersion(t *testing.T) {
	l := newSyncingChain(t)
	l.run()
	l.reconfigure(topology.Serving, topology.Syncing)
	l.change(2, "a", overwrite)
	l.forwards(stored)
}
