package ark

import (
	"net/http"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"gopherwood/ark"
	"gopherwood/internal/platform/test/poll"
)

// operateUnderFaults injects one fault at a time, between the driver's operations, and returns their number. It takes
// longer than d if that is too short for one of each kind.
func (c *coherence) operateUnderFaults(d time.Duration) (count int) {
	client := c.dial()
	faults := []func(time.Duration){
		c.pauseMount,
		c.killMount,
		func(d time.Duration) { c.pauseServer(client, d) },
		func(d time.Duration) { c.killServer(client, d) },
	}
	longest := min(maxFaultTime, d/time.Duration(len(faults)))
	drawTime := func() time.Duration { return time.Duration(c.rand.Float64() * float64(longest)) }
	for end := time.Now().Add(d); count < len(faults) || time.Now().Before(end); count++ {
		if count%len(faults) == 0 {
			c.rand.Shuffle(len(faults), func(i, j int) { faults[i], faults[j] = faults[j], faults[i] })
		}
		c.faultEnded = time.Now().Add(time.Hour)
		faults[count%len(faults)](drawTime())
		c.faultEnded = time.Now()
		c.operateFor(drawTime())
	}
	return count
}

// pauseMount stops a mount whose caches are full, while the others go on and rename directories.
func (c *coherence) pauseMount(d time.Duration) {
	h := c.drawHost()
	c.survey(h)
	c.note("%v: SIGSTOP", h)
	c.must(h.Signal(syscall.SIGSTOP))
	resume := func() { _ = h.Signal(syscall.SIGCONT) } // the next call fails if the mount has ended
	defer resume()
	overdue := time.AfterFunc(poll.Scale(pausedMountLimit), resume)
	defer overdue.Stop()
	c.paused = h
	c.operateFor(d)
	for range pausedRenames {
		c.renameDir(c.drawHost())
	}
	if !overdue.Stop() {
		c.failf("the other mounts have waited for %v, which was stopped for %v", h, poll.Scale(pausedMountLimit))
	}
	c.paused = nil
	// The mount finds this call waiting when it resumes, before it can have heard from the servers.
	l := c.drawLocation(h, unix.S_IFREG)
	c.note("%v: SIGCONT in %v", h, resumeDelay)
	time.AfterFunc(resumeDelay, resume)
	c.read(l, 0)
	c.survey(h)
}

// killMount replaces a mount. The others go on while it is down.
func (c *coherence) killMount(d time.Duration) {
	h := c.drawHost()
	c.survey(h)
	c.note("%v: SIGKILL", h)
	h.dismissPollers()
	c.crash(h.mount)
	h.abort()
	h.stopPollers()
	_ = h.closeAll() // the descriptors of a dead mount fail
	c.paused = h
	c.operateFor(d)
	c.paused = nil
	c.hosts[h.index] = c.startHost(h.index)
	c.survey(c.hosts[h.index])
}

func (c *coherence) pauseServer(client *ark.Client, d time.Duration) {
	s := oneOf(c.rand, c.Servers...)
	c.note("server %d: SIGSTOP for %v", s.ID, d)
	c.must(s.Signal(syscall.SIGSTOP))
	resumed := make(chan error, 1)
	time.AfterFunc(d, func() { resumed <- s.Signal(syscall.SIGCONT) }) // the driver may be waiting for the server
	c.operateFor(d)
	c.must(<-resumed)
	c.operateUntilWhole(client)
}

func (c *coherence) killServer(client *ark.Client, d time.Duration) {
	s := oneOf(c.rand, c.Servers...)
	c.note("server %d: SIGKILL", s.ID)
	s.Kill()
	c.operateFor(d)
	c.note("server %d: start", s.ID)
	c.must(s.Start())
	c.awaitHTTP(s, "/healthz", http.StatusOK)
	c.operateUntilWhole(client)
}

// operateUntilWhole goes on until the cluster can do without another server.
func (c *coherence) operateUntilWhole(client *ark.Client) {
	c.until("all chains are whole", func() (bool, string) {
		c.operateFor(lookEvery)
		return whole(c.Context(), client)
	})
}
