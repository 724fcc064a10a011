package ark_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"gopherwood/ark"
	"gopherwood/internal/ark/arktest"
	"gopherwood/internal/platform/sock/socktest"
	"gopherwood/internal/platform/test/virtualtime"
)

// dialInMemory starts a server on a network inside a synctest bubble, and connects to it with a timeout of 2 s.
func dialInMemory(t *testing.T, network *socktest.SlowNetwork, dial func(context.Context, string) (net.Conn, error)) *ark.Client {
	t.Cleanup(func() { time.Sleep(time.Minute) }) // packets in flight
	servers := arktest.New(t, arktest.Options{Network: network})
	servers.Disks[0].SetCapacity(math.MaxInt64)
	servers.StartAll()
	time.Sleep(3 * time.Second) // until the chains serve
	c, err := dialAsRoot(t.Context(), ark.Config{Servers: servers.Addrs(), Dial: dial, Timeout: 2 * time.Second})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return c
}

func TestSlowLink(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		network := &socktest.SlowNetwork{BytesPerSecond: 125_000, Latency: 100 * time.Millisecond}
		c := dialInMemory(t, network, network.DialSlow)
		var wg sync.WaitGroup
		var payload int64
		for i, size := range append([]int{800_000, 300_000, 300_000}, slices.Repeat([]int{60_000}, 8)...) {
			payload += 2 * int64(size)
			wg.Go(func() {
				name, want := fmt.Sprint("/", i), bytes.Repeat([]byte{byte(i + 1)}, size)
				if err := c.WriteFile(t.Context(), name, want); err != nil {
					t.Error(err)
				}
				if got, err := c.ReadFile(t.Context(), name); err != nil || !bytes.Equal(got, want) {
					t.Errorf("%s: %d bytes, %v", name, len(got), err)
				}
			})
		}
		wg.Wait()
		if n := network.Carried.Load(); n > payload*101/100 {
			t.Errorf("%d bytes on the wire for %d bytes of data", n, payload)
		}
		network.Cut.Store(true)
		if _, err := c.Stat(t.Context(), "/0"); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("without a network: %v", err)
		}
		network.Cut.Store(false)
	})
}

// corrupting changes the word "payload" wherever it is received.
type corrupting struct{ net.Conn }

func (c corrupting) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if i := bytes.Index(b[:n], []byte("payload")); i >= 0 {
		b[i]++
	}
	return n, err
}

func TestReadCorruptedInTransit(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		network := &socktest.SlowNetwork{BytesPerSecond: 125_000}
		c := dialInMemory(t, network, func(ctx context.Context, addr string) (net.Conn, error) {
			conn, err := network.DialSlow(ctx, addr)
			return corrupting{conn}, err
		})
		if err := c.WriteFile(t.Context(), "/f", bytes.Repeat([]byte("payload"), 20_000)); err != nil {
			t.Fatal(err)
		}
		if _, err := c.ReadFile(t.Context(), "/f"); err == nil || !strings.Contains(err.Error(), "corrupted in transit") {
			t.Errorf("got %v", err)
		}
	})
}
