package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"os"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"gopherwood/replica"
	"gopherwood/replica/replicatest"
)

func encode(cmd command) []byte {
	data, _ := json.Marshal(cmd) // it has only strings and numbers
	return data
}

func anyLease(r *rand.Rand) string { return revision{2 + r.Uint64N(2), r.Uint64N(30)}.String() }

func clientCommand(r *rand.Rand) []byte {
	op := []string{"grant", "renew", "create", "revoke", "upgrade", "unknown"}[r.IntN(6)]
	key := fmt.Sprint(r.IntN(9))
	return encode(command{Version: r.Uint64N(2), Op: op, Key: key, Lease: anyLease(r), TTL: time.Second})
}

func TestConforms(t *testing.T) {
	replicatest.Test(t, replicatest.Kit{
		New:     func() replica.StateMachine { return newMachine() },
		Command: clientCommand, // func(r *rand.Rand) []byte, with math/rand/v2
		LeaderCommand: func(r *rand.Rand, term uint64) []byte {
			return encode(command{Op: "expire", Lease: anyLease(r), Term: term, Renewals: r.Uint64N(2)})
		},
		Seeds: 2, // simulations; the default is 20
	})
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func start(t *testing.T, dir string) *service {
	s := &service{m: newMachine()}
	config := replica.Config{Dir: dir, ServerID: 1, Version: version, Logger: slog.New(slog.DiscardHandler)}
	s.r = must(replica.Start(config, s.m))
	t.Cleanup(func() { s.r.Close() })
	return s
}

// startLeader starts the leader's task, without which no lease ends.
func (s *service) startLeader(t *testing.T) {
	var leader sync.WaitGroup
	leader.Go(s.lead)
	t.Cleanup(func() {
		s.r.Close()
		leader.Wait()
	})
}

func (s *service) hold(ctx context.Context, key string, ttl time.Duration) (lease string, token revision) {
	lease = must(s.do(ctx, command{Op: "grant", TTL: ttl})).String()
	return lease, must(s.do(ctx, command{Op: "create", Key: key, Lease: lease}))
}

func TestKeyEndsWithItsLease(t *testing.T) {
	ctx, s := t.Context(), start(t, t.TempDir())
	kept, _ := s.hold(ctx, "kept", time.Hour)
	_, token := s.hold(ctx, "lost", 100*time.Millisecond)
	s.startLeader(t)
	if e := must(s.read(ctx, "lost", token.String())); e != (entry{}) {
		t.Errorf("the blocking read has returned %+v", e)
	}
	revoke := command{Version: 1, Op: "revoke", Lease: kept}
	if _, err := s.do(ctx, revoke); !errors.Is(err, errVersion) {
		t.Errorf("before the upgrade: %v", err)
	}
	must(s.upgrade(ctx))
	must(s.do(ctx, revoke))
	if e := must(s.read(ctx, "kept", "")); e != (entry{}) {
		t.Errorf("after its lease was revoked, the key is %+v", e)
	}
}

func TestTokensRiseAcrossARestore(t *testing.T) {
	const lastEpoch = 1 << 50
	dir, initial := t.TempDir(), newMachine().state
	c := replica.RestoreConfig{Dir: dir, ServerID: 1, Name: "registry", TermFloor: lastEpoch}
	err := replica.Seed(c, func(w io.Writer) error { // it writes what Restore reads
		return json.NewEncoder(w).Encode(initial)
	})
	ctx, s := t.Context(), start(t, must(dir, err))
	if _, first := s.hold(ctx, "first", time.Hour); first.Term <= lastEpoch {
		t.Errorf("the first token is %v", first)
	}
	var backup bytes.Buffer
	must(s.r.Backup(ctx, &backup))
	_, before := s.hold(ctx, "lock", time.Hour)
	c = replica.RestoreConfig{Dir: t.TempDir(), ServerID: 1, Logger: slog.New(slog.DiscardHandler)}
	must(replica.Restore(c, &backup))
	if _, after := start(t, c.Dir).hold(ctx, "lock", time.Hour); after.Term <= before.Term {
		t.Errorf("the token has gone from %v to %v", before, after)
	}
}

func TestGuideQuotesTheSource(t *testing.T) {
	var source []byte
	for _, name := range []string{"machine.go", "leader.go", "main.go", "registry_test.go"} {
		source = append(source, must(os.ReadFile(name))...)
	}
	words := func(text []byte) string { return strings.Join(strings.Fields(string(text)), " ") }
	guide := must(os.ReadFile("../../docs/guides/replica-leases.md"))
	blocks := regexp.MustCompile("(?s)```go\n(.*?)```").FindAllSubmatch(guide, -1)
	for _, block := range blocks {
		for part := range bytes.SplitSeq(block[1], []byte("\n\n")) {
			if !strings.Contains(words(source), words(part)) {
				t.Errorf("this is not in the example:\n%s", part)
			}
		}
	}
	if len(blocks) == 0 {
		t.Error("the guide has no code")
	}
}
