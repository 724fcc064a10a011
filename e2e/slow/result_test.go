package slow

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// event is what a client reported.
type event struct {
	at     time.Duration // since the start of the fault
	client string        // its kind and its first server, such as idle-follower1
	what   string        // connected, disconnected, expired, wrote, served, or "uses HOST:PORT"
}

// result is what one target did in one cell.
type result struct {
	Version string    // of the server
	Began   time.Time // the fault
	Window  time.Duration

	Writes       int
	Forwarded    int      // of those, through a follower after the failover; only if cell.hasSlowSurvivors
	Disconnected []string // the client, once for each time
	Expired      []string // likewise
	NewSessions  int      // new clients that got a session
	LongestWait  time.Duration
	Exits        int // servers that ended without being killed

	Served      int           // reads of a herd that succeeded, or 1 if a vanished server serves again
	ServedAfter time.Duration // the last of them
}

// count adds up the events within the window.
func count(events []event, window time.Duration) result {
	r := result{Window: window}
	var admitted []string
	for _, e := range events {
		arrival, isNew := arrivalOf(e.client)
		switch {
		case e.at < 0 || e.at > window:
		case e.what == "wrote":
			r.Writes++
		case e.what == "served":
			r.Served, r.ServedAfter = r.Served+1, max(r.ServedAfter, e.at)
		case e.what == "disconnected":
			r.Disconnected = append(r.Disconnected, e.client)
		case e.what == "expired":
			r.Expired = append(r.Expired, e.client)
		case isNew && !slices.Contains(admitted, e.client):
			admitted = append(admitted, e.client)
			r.LongestWait = max(r.LongestWait, e.at-arrival)
		}
	}
	r.NewSessions = len(admitted)
	return r
}

// countForwarded counts the writes between the kill and the end of the window that did not go directly to the leader.
func countForwarded(events []event, window time.Duration, leader string) (n int) {
	servers := map[string]string{}
	for _, e := range events {
		if addr, ok := strings.CutPrefix(e.what, "uses "); ok {
			servers[e.client] = addr
		} else if e.what == "wrote" && e.at > killAt && e.at <= window && servers[e.client] != leader {
			n++
		}
	}
	return n
}

// directWrites returns how many writes would have fit into the same time with all writers at the leader. A follower
// takes two round trips for a write, in both systems, and chance decides where the writers are after a failover.
func (r *result) directWrites(rtt time.Duration) int {
	return r.Writes + int(time.Duration(r.Forwarded)*rtt/(rtt+writePause))
}

// arrivalOf returns when a client starts, if it does so during the fault.
func arrivalOf(client string) (at time.Duration, isNew bool) {
	var wave time.Duration
	_, err := fmt.Sscanf(client, "late%d-", &wave)
	return newClientsAt + wave*waveEvery, err == nil || strings.HasPrefix(client, "new-")
}

const resultFile = "result.json"

// save writes the result and the events that it was counted from.
func (r result) save(dir string, events []event) error {
	var lines []byte
	for _, e := range events {
		lines = fmt.Appendf(lines, "%s %7.3f %s %s\n", r.Began.Add(e.at).Format("15:04:05.000"), e.at.Seconds(), e.client, e.what)
	}
	b, err := json.MarshalIndent(r, "", "\t")
	if err != nil {
		return err
	}
	return errors.Join(os.WriteFile(filepath.Join(dir, "events.log"), lines, 0o644), os.WriteFile(filepath.Join(dir, resultFile), b, 0o644))
}

// loadResult returns nil if the cell has not been measured, or with another window.
func loadResult(dir string, c cell) (*result, error) {
	b, err := os.ReadFile(filepath.Join(dir, resultFile))
	if errors.Is(err, os.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	var r result
	if err := json.Unmarshal(b, &r); err != nil {
		return nil, fmt.Errorf("%s: %w", dir, err)
	}
	if r.Window != c.window {
		return nil, nil
	}
	return &r, nil
}
