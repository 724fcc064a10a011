package admin

import (
	"cmp"
	"math"
	"slices"
	"strings"

	"gopherwood/ark"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/server"
	"gopherwood/internal/ark/storage"
	"gopherwood/internal/platform/webui"
)

// pageView is what the status page shows.
type pageView struct {
	*ark.Status          // nil if no metadata leader responds
	Own         ownState // set only if Status is nil
	Self        uint16
	Selected    uint16 // the server whose disks are listed; 0: none

	Errors, Warnings int
	Findings         firstRows[Finding]
	Space            diskSpace // of the working, active disks
	Stored           int64
	Up               int // servers
	DiskCount        int
	WorkingDisks     int
	ServerRows       []serverRow
	Disks            firstRows[diskRow]
	Filtered         bool // Disks omits those that need no attention
	Moves            firstRows[ark.Move]
	Sessions         firstRows[ark.Session]
	Quotas           firstRows[quotaRow] // the fullest

	local map[uint64]bool // the capacities in Space that belong to servers on loopback addresses
}

// ownState is what a server knows without the leader.
type ownState struct {
	Disks   []storage.DiskStats
	Servers []topology.Server // last known
}

func ownStateOf(s *server.Server) ownState {
	own := ownState{Servers: s.Cluster().Servers}
	if disks := s.Storage(); disks != nil {
		own.Disks = disks.Stats().Disks
	}
	return own
}

// firstRows is the beginning of a list.
type firstRows[T any] struct {
	Rows []T
	More int
}

func firstRowsOf[T any](all []T, n int) firstRows[T] {
	n = min(n, len(all))
	return firstRows[T]{all[:n], len(all) - n}
}

// diskSpace is the size of file systems, in bytes. A capacity of 0 is unknown.
type diskSpace struct{ Capacity, Free uint64 }

func (s *diskSpace) add(o diskSpace) { s.Capacity, s.Free = s.Capacity+o.Capacity, s.Free+o.Free }

// Percent is the part that is not free.
func (s diskSpace) Percent() int {
	return int(100*(1-min(1, float64(s.Free)/float64(max(s.Capacity, 1)))) + 0.5)
}

// severity orders rows. Its names are classes of the style sheet.
type severity int

const (
	fine severity = iota
	poor
	bad
)

func (s severity) String() string { return [...]string{"good", "poor", "bad"}[s] }

type serverRow struct {
	ark.ServerStatus
	Severity severity
	State    string
	Space    diskSpace
	Stored   int64
	Working  int // disks
	Incoming int
}

type diskRow struct {
	ark.DiskStatus
	Name     string // SERVER:DISK
	Severity severity
	State    string
	Space    diskSpace
	Working  bool
}

type quotaRow struct {
	ark.Quota
	Percent int // of the limit that is nearer
}

func fullestQuotas(all []ark.Quota) firstRows[quotaRow] {
	var rows []quotaRow
	for _, q := range all {
		used := max(float64(q.Bytes)/cmp.Or(float64(q.MaxBytes), math.Inf(1)),
			float64(q.Files)/cmp.Or(float64(q.MaxFiles), math.Inf(1)))
		rows = append(rows, quotaRow{q, int(100 * used)})
	}
	slices.SortStableFunc(rows, func(a, b quotaRow) int { return cmp.Compare(b.Percent, a.Percent) })
	return firstRowsOf(rows, pageQuotas)
}

func newPageView(h Health, self, selected uint16, own func() ownState) *pageView {
	v := &pageView{Status: h.Status, Self: self, Selected: selected, Findings: firstRowsOf(h.Findings, pageFindings)}
	for _, f := range h.Findings {
		if f.Level == Error {
			v.Errors++
		} else if f.Level == Warning {
			v.Warnings++
		}
	}
	if h.Status == nil {
		v.Own = own()
		return v
	}
	v.Quotas, v.local = fullestQuotas(h.quotas), map[uint64]bool{}
	var listed []diskRow
	for _, s := range v.Servers {
		if disks := v.addServer(s); selected == 0 || selected == s.ID {
			listed = append(listed, disks...)
		}
	}
	v.Disks = firstRows[diskRow]{Rows: listed}
	if v.Filtered = selected == 0 && len(listed) > pageDisks; v.Filtered {
		listed = slices.DeleteFunc(listed, func(d diskRow) bool { return d.Severity == fine && (d.Mode == "active" || d.Mode == "removed") })
		slices.SortStableFunc(listed, func(a, b diskRow) int { return cmp.Compare(b.Severity, a.Severity) })
		v.Disks = firstRowsOf(listed, pageDisks)
	}
	v.Moves, v.Sessions = firstRowsOf(v.Movement.Running, pageMoves), firstClients(h.sessions)
	return v
}

// addServer adds a server's row and its share of the totals, and returns the rows of its disks.
func (v *pageView) addServer(s ark.ServerStatus) (disks []diskRow) {
	row, down := serverRow{ServerStatus: s, State: "up"}, Down(s.AgoMs)
	var modes []string
	for i, d := range s.Disks {
		disk := v.newDiskRow(ark.Target{Server: s.ID, Disk: i}, d, down)
		for _, f := range v.Faults {
			if slow := strings.HasPrefix(f.Kind, "slow_"); slow && f.Server == s.ID &&
				(f.Disk == i || f.Disk == ark.AllDisks) && disk.State == "ok" {
				disk.State, disk.Severity = "slow", poor
			}
		}
		disks, modes = append(disks, disk), append(modes, d.Mode)
		row.Severity, row.Stored, row.Incoming = max(row.Severity, disk.Severity), row.Stored+d.StoredBytes, row.Incoming+d.Incoming
		if d.Mode == "removed" {
			continue
		}
		if v.DiskCount++; !disk.Working {
			continue
		}
		row.Working++
		row.Space.add(disk.Space)
		v.Stored += d.StoredBytes
		// Servers on loopback addresses, as in ark dev, share a machine: equal sizes there mean one file system.
		local := strings.HasPrefix(s.Addr, "127.")
		if d.Mode == "active" && !(local && v.local[d.CapacityBytes]) {
			v.Space.add(disk.Space)
			v.local[d.CapacityBytes] = local
		}
	}
	switch {
	case !down:
		v.Up++
	case s.AgoMs < 0:
		row.State, row.Severity = "down", max(row.Severity, poor)
	default:
		row.State, row.Severity = "down for "+Roughly(s.AgoMs), max(row.Severity, poor)
	}
	slices.Sort(modes)
	if modes = slices.Compact(modes); len(modes) > 0 && !slices.Contains(modes, "active") {
		row.State += ", " + strings.Join(modes, ", ")
	}
	v.WorkingDisks += row.Working
	v.ServerRows = append(v.ServerRows, row)
	return disks
}

func (v *pageView) newDiskRow(name ark.Target, d ark.DiskStatus, down bool) diskRow {
	row := diskRow{DiskStatus: d, Name: name.String(), Working: !down && d.Bad == ""}
	if row.Working && d.CapacityBytes > 0 {
		row.Space = diskSpace{d.CapacityBytes, d.FreeBytes}
	}
	if d.Mode == "removed" {
		row.State = "not in use"
		return row
	}
	var states []string
	note := func(when bool, s severity, text string) {
		if when {
			row.Severity, states = max(row.Severity, s), append(states, text)
		}
	}
	outage := poor
	if d.Serving+d.Behind > 0 {
		outage = bad
	}
	note(down, outage, "down")
	note(!down && d.Bad != "" && !d.Unreachable, outage, "failed: "+d.Bad)
	note(!down && d.Unreachable, outage, "unreachable: "+d.Bad)
	note(d.Lost, outage, "lost")
	outlook := strings.TrimPrefix(healing(v.Status, d), "; ")
	note(d.HealInMs > 0 && outlook != "", outage, outlook)
	if row.Working {
		note(d.Full, bad, "full")
		note(d.CorruptChunks > 0, bad, webui.Plural(int64(d.CorruptChunks), "corrupt chunk"))
		note(d.Warning != "", poor, "refilling: "+d.Warning)
		note(d.Behind > 0, poor, "resyncing")
		note(d.QuarantinedBytes > 0, poor, webui.Bytes(d.QuarantinedBytes)+" in quarantine")
	}
	row.State = cmp.Or(strings.Join(states, "; "), "ok")
	return row
}

// SessionState says in a few words whether a client is alive.
func SessionState(s ark.Session) string {
	switch {
	case s.Evicted:
		return "evicted"
	case s.IdleMs > silentClientMs:
		return "silent for " + Roughly(s.IdleMs)
	}
	return "live"
}

// firstClients returns the clients that an operator is most likely looking for: those that are not live, and the busiest.
func firstClients(all []ark.Session) firstRows[ark.Session] {
	trouble := func(s ark.Session) int64 { return flag(SessionState(s) != "live") }
	all = slices.SortedStableFunc(slices.Values(all), func(a, b ark.Session) int {
		return cmp.Or(cmp.Compare(trouble(b), trouble(a)), cmp.Compare(b.ReadRate+b.WriteRate, a.ReadRate+a.WriteRate), cmp.Compare(b.Locks, a.Locks))
	})
	return firstRowsOf(all, pageClients)
}
