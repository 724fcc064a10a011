package health

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"gopherwood/history/change"
	"gopherwood/internal/cluster/doctor"
	"gopherwood/internal/coord/admin/adminserver"
	"gopherwood/internal/platform/member"
	"gopherwood/internal/platform/shellword"
)

// checkResources reports the limits that a server is near. Those of memory concern the ensemble, and are reported once.
func checkResources(r *doctor.Report, res adminserver.Resources, server uint16) {
	checkMemory(r, res)
	const raise = "look for a client that leaks connections (/commands/cons on the admin port lists them), or raise "
	switch c := res.Connections; {
	case c.Max == 0:
	case c.Open >= int64(c.Max):
		r.Add("error", server, raise+"maxCnxns and the limit of open files", "its client port is full: it has %d connections, and refuses more", c.Open)
	case c.Full:
		r.Add("warning", server, raise+"maxCnxns and the limit of open files", "its client port was full in the last minute, at %d connections", c.Max)
	case c.Open*100 >= int64(c.Max)*maxHealthyConnectionPercent:
		r.Add("warning", server, raise+"maxCnxns and the limit of open files", "its client port is nearly full: %d of %d connections", c.Open, c.Max)
	}
	if c := res.Connections; c.Crowded != "" {
		r.Add("warning", server, raise+"maxClientCnxns", "it has refused connections from %s in the last minute, at the limit of %d for an address", strings.Map(doctor.Printable, c.Crowded), c.MaxPerIP)
	}
	if res.UnusedLogDir != "" {
		r.Add("warning", server, fmt.Sprintf("stop it, run gopherwood cluster move-log --data-dir %s --to %s, and start it again; or remove dataLogDir",
			shellword.Quote(res.DataDir), shellword.Quote(res.UnusedLogDir)), "its Raft log is still in dataDir, not in dataLogDir")
	}
}

func checkMemory(r *doctor.Report, res adminserver.Resources) {
	const remedy = "delete znodes (gopherwood du shows where the data is), or raise the memory limit"
	const heapRemedy = "raise its memory limit; look for slow snapshots, and for clients with very many watches"
	add := func(level, do, what string, args ...any) {
		if !slices.ContainsFunc(r.Findings, func(f doctor.Finding) bool { return f.Do == do && f.Level == level }) {
			r.Add(level, 0, do, what, args...)
		}
	}
	switch m := res.Memory; {
	case m.Short != 0 && m.Data < m.DataLimit:
		add("error", heapRemedy,
			"server %d is near its memory limit with %d MiB of znodes, so writes that add data or rewrite large values are refused", member.Number(m.Short), m.Data>>20)
	case m.IsFull():
		add("error", remedy, "the znodes take %d MiB, and the memory limit of server %d allows %d MiB, so writes that add data are refused", m.Data>>20, member.Number(m.Lowest), m.DataLimit>>20)
	case m.High != 0 && !m.IsDataHigh():
		add("warning", heapRemedy, "server %d is approaching its memory limit with %d MiB of znodes",
			member.Number(m.High), m.Data>>20)
	case m.IsHigh():
		add("warning", remedy, "the znodes take %d MiB; at %d MiB, the memory limit of server %d will refuse writes that add data", m.Data>>20, m.DataLimit>>20, member.Number(m.Lowest))
	}
}

// checkHistory warns if a server records no changes although it should, or if its size limit leaves little time for an undo.
func checkHistory(r *doctor.Report, s change.Status, server uint16, now time.Time) {
	if s.Problem != "" {
		r.Add("warning", server, "check the free space and the disk of its data directory; writes are not affected", "it cannot record history: %s", s.Problem)
		return
	}
	if !s.Enabled || len(s.Intervals) == 0 || s.Intervals[0].FromMs == 0 || s.Bytes < s.MaxBytes/4*3 {
		return
	}
	held, wanted := now.Sub(time.UnixMilli(s.Intervals[0].FromMs)), time.Duration(s.MaxAgeMs)*time.Millisecond
	whose := ""
	if len(s.Evicted) > 0 {
		whose = fmt.Sprintf(" for the largest writers, %q", s.Evicted[:min(len(s.Evicted), 3)])
	}
	if held < min(minHealthyHistory, wanted/10) {
		r.Add("warning", server, "raise --history-bytes, exclude subtrees with large values (--history-exclude), or lower --history if this is enough",
			"its history reaches back only %v%s, because it is limited to %d MiB", max(held, 0).Round(time.Second), whose, s.MaxBytes>>20)
	}
}
