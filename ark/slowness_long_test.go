//go:build !race

// These tests simulate so much time that they would take minutes under the race detector.

package ark_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"gopherwood/internal/platform/test/testenv"
)

func TestSlowSyncsEverywhere(t *testing.T) {
	testenv.Long(t)
	for _, d := range []time.Duration{500 * time.Millisecond, 1500 * time.Millisecond, 5 * time.Second} {
		withSlowCluster(t, d.String(), 1, func(c *slowCluster) {
			c.keepsServing(func() { c.setSyncTime(d) })
		})
	}
}

func TestLongRoundTripsEverywhere(t *testing.T) {
	testenv.Long(t)
	for _, d := range []time.Duration{300 * time.Millisecond, time.Second} {
		withSlowCluster(t, d.String(), 1, func(c *slowCluster) {
			c.keepsServing(func() { c.network.Delay.Store(int64(d / 2)) })
		})
	}
}

func TestBootstrapWithTLSOverLongRoundTrips(t *testing.T) {
	testenv.Long(t)
	withSlowCluster(t, "1s", 1, func(c *slowCluster) {
		c.useTLS()
		c.network.Delay.Store(int64(time.Second / 2))
		c.startAll()
		c.awaitHealthy()
		c.writeAndRead()
		if page := c.get("/ui/"); !strings.Contains(page, "<h1>Healthy") {
			c.Error(page)
		}
	})
}

func TestStallEverywhere(t *testing.T) {
	testenv.Long(t)
	for _, d := range []time.Duration{13 * time.Second, time.Minute} {
		withSlowCluster(t, d.String(), 1, func(c *slowCluster) {
			c.startAll()
			c.awaitHealthy()
			f, err := c.client.Create(c.Context(), "/open", 0)
			c.must(err)
			for _, disk := range c.disks {
				disk.stall(d)
			}
			end := time.Now().Add(d)
			_, err = f.WriteAt(some(1, 1000), 0)                    // the disks have something to do
			if err = errors.Join(err, f.Close()); d < time.Minute { // the client's timeout
				c.must(err)
			}
			time.Sleep(time.Until(end))
			c.writeAndRead()
			c.awaitHealthy()
		})
	}
}
