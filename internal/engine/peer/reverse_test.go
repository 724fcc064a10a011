package peer

import (
	"bytes"
	"context"
	"errors"
	"net"
	"sync/atomic"
	"syscall"
	"testing"

	"gopherwood/internal/platform/certs/certtest"
)

func observerIs(observer uint16) option {
	return func(c *Config, _ *recorder) { c.IsObserver = func(server uint16) bool { return server == observer } }
}

func dialsAreDropped(c *Config, _ *recorder) {
	c.Dial = func(ctx context.Context, _ string) (net.Conn, error) {
		<-ctx.Done()
		return nil, ctx.Err()
	}
}

func dialsAreRefused(c *Config, _ *recorder) {
	c.Dial = func(context.Context, string) (net.Conn, error) { return nil, syscall.ECONNREFUSED }
}

func TestObserverThatCanOnlyConnectOutwards(t *testing.T) {
	t.Parallel()
	ca := certtest.NewAuthority(t, "CA")
	secured := options(withTLS(t, ca, ca, nil, nil), atStage(stageServerRequires, passwords(t, "secret", "secret")))
	for name, c := range map[string]struct{ firewall, both option }{
		"dropped":                       {dialsAreDropped, observerIs(2)},
		"refused, with TLS and a login": {dialsAreRefused, options(observerIs(2), secured)},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			snapshots := make(chan stored, 1)
			voter, observer := start(t, 1, options(c.both, c.firewall)), start(t, 2, options(c.both, store(snapshots)))
			link(t, voter, observer)
			observer.SetAlternates(map[uint16][]string{1: {freeAddr(t)}}) // as when it learns the members
			wantDelivery(t, voter, observer, &Message{Kind: KindProbe})
			wantDelivery(t, observer, voter, &Message{Kind: KindProbe})
			guarded.Until(t, "the urgent connection", (*voter.peers.Load())[2].urgent.connected)
			file := randomFile(3 * snapshotChunkBytes)
			send := func() error {
				return voter.SendSnapshot(testContext(t), 2, SnapshotHeader{}, bytes.NewReader(file), int64(len(file)), 0)
			}
			// The observer closes the spare connection when its main one comes up, which the voter finds by using it.
			if first := send(); first != nil {
				if err := send(); err != nil {
					t.Fatal(errors.Join(first, err))
				}
			}
			if got := receive(t, snapshots, "snapshot"); !bytes.Equal(got.file, file) {
				t.Errorf("%d bytes, %v", len(got.file), got.err)
			}
		})
	}
}

// The unused reverse connection that the NAT has forgotten would hold both ends up until it expires.
func TestObserverReturnsAfterItsNATForgetsItsConnections(t *testing.T) {
	t.Parallel()
	var nat sidecar
	voter := start(t, 1, options(observerIs(2), dialsAreDropped))
	observer := start(t, 2, options(observerIs(2), func(c *Config, _ *recorder) { c.Dial = nat.dial }))
	link(t, voter, observer)
	guarded.Until(t, "the urgent connection", (*voter.peers.Load())[2].urgent.connected)
	if !voter.ConnectsOnlyOutwards(2) || observer.ConnectsOnlyOutwards(1) {
		t.Error("the wrong server counts as unreachable")
	}
	unused := <-(*voter.peers.Load())[2].reverse
	defer unused.Close()
	nat.forget()
	wantDelivery(t, observer, voter, &Message{Kind: KindProbe})
	wantDelivery(t, voter, observer, &Message{Kind: KindProbe})
	if _, err := unused.Write([]byte{0}); !errors.Is(err, net.ErrClosed) {
		t.Errorf("a write to the forgotten connection: %v", err)
	}
}

func TestReverseConnectionOfACopyIsRefused(t *testing.T) {
	a, original := start(t, 1, observerIs(2)), start(t, 2, nil)
	refused := func(what string, change func(*hello)) {
		t.Helper()
		h := hello{purpose: purposeReverse, from: 2, to: 1, identity: identity{clusterID: 0xc1}, instance: rawInstance}
		h.instance = Instance{ID: 7, Previous: 7}
		change(&h)
		if err := greet(dialRaw(t, a.addr()), h, guard); refusalOf(err) != RefusedInstance {
			t.Errorf("%s: %v", what, err)
		}
	}
	a.SetPeers(map[uint16]string{2: freeAddr(t), 3: freeAddr(t)})
	refused("a voter", func(h *hello) { h.from = 3 })
	refused("at a remembered address", func(h *hello) { h.unlisted = true })
	refused("with edited addresses", func(h *hello) { h.instance.Moving = true })
	link(t, a, original)
	refused("beside its original", func(h *hello) { h.clusterID = 0 })
	original.Close()
	guarded.Until(t, "disconnected", func() bool { return !a.Connected(2) })
	refused("while its original restarts", func(*hello) {})
}

// A voter that has just started cannot tell a copy from an observer behind a NAT, until the original is back.
func TestOriginalReplacesTheReverseConnectionOfItsCopy(t *testing.T) {
	t.Parallel()
	var reachable atomic.Bool
	voter := start(t, 1, options(observerIs(2), func(c *Config, _ *recorder) {
		c.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
			if !reachable.Load() {
				return nil, syscall.ECONNREFUSED
			}
			return new(net.Dialer).DialContext(ctx, "tcp", addr)
		}
	}))
	original, clone := start(t, 2, observerIs(2)), start(t, 2, observerIs(2))
	peers := map[uint16]string{1: voter.addr(), 2: original.addr()}
	voter.SetPeers(peers)
	clone.SetPeers(peers)
	guarded.Until(t, "the copy is connected", func() bool { return voter.Connected(2) && clone.Connected(1) })
	original.SetPeers(peers)
	reachable.Store(true)
	guarded.Until(t, "the original is connected", func() bool {
		return voter.Connected(2) && (*voter.peers.Load())[2].hasAnswered(original.cfg.Instance.ID)
	})
	wantDelivery(t, voter, original, &Message{Kind: KindProbe})
	guarded.Until(t, "the original is admitted", func() bool { return original.Connected(1) })
	wantDelivery(t, original, voter, &Message{Kind: KindProbe})
}

func TestAnotherServerAtAnObserversAddressIsNotItsOriginal(t *testing.T) {
	t.Parallel()
	voter, other := start(t, 1, observerIs(2)), start(t, 3, nil)
	voter.SetPeers(map[uint16]string{2: other.addr(), 3: other.addr()})
	peers := *voter.peers.Load()
	if got := peers[2].instanceAtAddress(testContext(t)); got != 0 {
		t.Errorf("instance %x answers for the observer", got)
	}
	if got := peers[3].instanceAtAddress(testContext(t)); got != other.cfg.Instance.ID {
		t.Errorf("instance %x answers for server 3", got)
	}
}
