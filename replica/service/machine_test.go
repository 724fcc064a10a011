package service

import (
	"bytes"
	"encoding/hex"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"os"
	"strings"
	"testing"
	"time"

	"gopherwood/replica/replicatest"
)

var rewrite = flag.Bool("rewrite", false, "rewrite the stored snapshot")

func encoded(r request, argument any) []byte {
	r.argument = must(encoder.Marshal(argument))
	return r.entry()
}

func TestConforms(t *testing.T) {
	anyID := func(r *rand.Rand) ID { return ID{Term: 2 + r.Uint64N(2), Number: r.Uint64N(40)} }
	replicatest.Test(t, replicatest.Kit{
		New: counters.Machine, Seeds: int(seeds(t)), Commands: 500,
		Command: func(r *rand.Rand) []byte {
			key := fmt.Sprint(r.IntN(9))
			commands := [][]byte{
				add.Encode(key), hold.Encode(holding{key, anyID(r)}), detach.Encode(key), version.Encode(none{}),
				encoded(request{op: opOpen}, none{}), encoded(request{op: opGrant}, grantRequest{1000}),
				encoded(request{op: opRenew}, anyID(r)), encoded(request{op: opRevoke}, anyID(r)),
				encoded(request{op: add.op, session: anyID(r), sequence: 1 + r.Uint64N(5)}, key),
				encoded(request{op: refuse.op, session: anyID(r), sequence: 1 + r.Uint64N(5)}, key),
				[]byte("malformed"),
			}
			return commands[r.IntN(len(commands))]
		},
		LeaderCommand: func(r *rand.Rand, term uint64) []byte {
			return encoded(request{op: opExpire}, expiry{term, map[ID]uint64{anyID(r): 0, anyID(r): 0}})
		},
	})
}

func TestMachineForTheKitRunsAllCommands(t *testing.T) {
	step[uint64](&stepped{counters.Machine().(*machine), 1}, request{op: version.op}, none{}).is(t, 1)
}

func panicOf(f func()) (text string) {
	defer func() { text = fmt.Sprint(recover()) }()
	f()
	return ""
}

// The kit calls EndBatch after a panic, unlike a replica.
func TestBatchCanEndAfterAPanic(t *testing.T) {
	s := newStepped()
	got(panicOf(func() { s.apply(explode.Encode(none{})) }), nil).is(t, "exploded")
	got(s.read(func() reply { return reply{} })).fails(t, ErrUnavailable)
}

func (s *stepped) snapshot(t *testing.T) []byte {
	var b bytes.Buffer
	check(t, s.encode(&b))
	return b.Bytes()
}

func TestStoredSnapshot(t *testing.T) {
	const name = "testdata/format1.cbor"
	s := newStepped()
	session, lease := s.open(t), s.grantFor(time.Minute).ok(t)
	repeated := request{op: add.op, session: session, sequence: 1}
	refused := request{op: refuse.op, session: s.open(t), sequence: 1}
	step[int](s, repeated, "a").ok(t)
	step[none](s, refused, "why").fails(t, errRefused)
	step[ID](s, request{op: hold.op}, holding{"k", lease}).ok(t)
	step[none](s, request{op: opAnnounce}, announcement{1, "a:8001"}).ok(t)
	step[uint64](s, request{op: opEnable}, 1).ok(t)
	if *rewrite {
		check(t, os.WriteFile(name, s.snapshot(t), 0o644))
	}
	stored := got(os.ReadFile(name)).ok(t)
	got(hex.EncodeToString(s.snapshot(t)), nil).is(t, hex.EncodeToString(stored))

	s = newStepped()
	check(t, s.Restore(bytes.NewReader(stored)))
	step[int](s, repeated, "a").is(t, 1)
	step[none](s, refused, "why").fails(t, errRefused)
	step[none](s, request{op: opRevoke}, lease).ok(t)
	s.events().is(t, []string{"a", "expired k"})

	if newMachine(&Define[state, string](nil).definition, 0).Restore(bytes.NewReader(stored)) == nil {
		t.Error("a release without its version has restored it")
	}
	if s.Restore(bytes.NewReader(append([]byte{snapshotFormat + 1}, stored[1:]...))) == nil {
		t.Error("a later format is restored")
	}
	for size := range stored {
		if s.Restore(bytes.NewReader(stored[:size])) == nil {
			t.Errorf("its first %d bytes are restored", size)
		}
	}

	type renamed struct{ Sums map[string]int }
	if newMachine(&Define[renamed, string](nil).definition, 1).Restore(bytes.NewReader(stored)) == nil {
		t.Error("a release that has renamed a field has restored it")
	}
	type changed struct {
		state
		Added map[string]int
	}
	m := newMachine(&Define[changed, string](nil).definition, 1)
	check(t, m.Restore(bytes.NewReader(stored)))
	m.state.(*changed).Added["made"]++
	got(m.state.(*changed).Totals["a"], nil).is(t, 1)
}

func TestFormatOfACommand(t *testing.T) {
	r := request{op: version.op, caller: "c", session: ID{Term: 2, Number: 3}, sequence: 4}
	got(hex.EncodeToString(encoded(r, none{})), nil).is(t, "a6016776657273696f6e02a00301046163058202030604")
	got(hex.EncodeToString(add.Encode("a")), nil).is(t, "a3016361646402616105820000")
}

func TestDeclarationsThatAreRefused(t *testing.T) {
	type (
		hidden  struct{ Inner []struct{ secret int } }
		skipped struct {
			Field int `json:"-"`
		}
		tree struct {
			Children map[string]*tree
			Time     time.Time
			Address  netip.Addr
		}
	)
	d := Define[tree, none](nil)
	read := func(View[tree], none) (none, error) { return none{}, nil }
	NewQuery(d, "taken", read)
	for want, declare := range map[string]func(){
		"Inner.secret would be lost": func() { Define[hidden, none](nil) },
		"Field would be lost":        func() { Define[none, skipped](nil) },
		"has the type interface":     func() { NewQuery(d, "q", func(View[tree], []any) (int, error) { return 0, nil }) },
		`"taken" must be unique`:     func() { NewQuery(d, "taken", read) },
		`"a.b" must be unique, with`: func() { NewQuery(d, "a.b", read) },
		"the same token":             func() { Tokens(map[string]string{"a": "t", "b": "t"}) },
	} {
		if text := panicOf(declare); !strings.Contains(text, want) {
			t.Errorf("got the panic %q, want %q", text, want)
		}
	}
}
