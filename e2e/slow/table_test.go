package slow

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

// row is a cell with the results of both targets; nil means not measured.
type row struct {
	cell     cell
	ours, zk *result
	required required
}

// excused returns the required disconnects that happened, apart from as many as the same client had with ZooKeeper.
func (r row) excused() []string {
	times := 1
	if r.cell.fault == outage {
		times = int(r.cell.window / outageEvery)
	}
	var all []string
	used, theirs := map[string]int{}, map[string]int{}
	for _, client := range r.zk.Disconnected {
		theirs[client]++
	}
	for _, client := range r.ours.Disconnected {
		used[client]++
		if used[client] <= times && used[client] > theirs[client] && slices.Contains(r.required.clients, client) {
			all = append(all, client)
		}
	}
	return all
}

// worse returns the columns in which Gopherwood is worse than ZooKeeper beyond the margins.
func (r row) worse() []string {
	var columns []string
	ours, zk := r.ours.directWrites(r.cell.amount), r.zk.directWrites(r.cell.amount)
	for _, c := range []struct {
		name  string
		worse bool
	}{
		{"writes", ours < zk*(100-writeMarginPercent)/100-writeMargin || (ours == 0 && zk > 0)},
		{"disconnects", len(r.ours.Disconnected)-len(r.excused()) > len(r.zk.Disconnected)+disconnectMargin},
		{"expired", len(r.ours.Expired) > len(r.zk.Expired)},
		{"new sessions", r.ours.NewSessions < r.zk.NewSessions},
		{"wait for a session", r.ours.NewSessions == r.zk.NewSessions && isLonger(r.ours.LongestWait, r.zk.LongestWait)},
		{"served", r.ours.Served < r.zk.Served},
		{"wait until served", r.ours.Served == r.zk.Served && isLonger(r.ours.ServedAfter, r.zk.ServedAfter)},
		{"exits", r.ours.Exits > r.zk.Exits},
	} {
		if c.worse {
			columns = append(columns, c.name)
		}
	}
	return columns
}

func isLonger(ours, zk time.Duration) bool { return ours > zk*(100+waitMarginPercent)/100+waitMargin }

func (r row) complete() bool { return r.ours != nil && r.zk != nil }

func (r row) verdict() string {
	switch {
	case !r.complete():
		return "not compared"
	case len(r.worse()) > 0:
		return "**worse: " + strings.Join(r.worse(), ", ") + "**"
	case len(r.excused()) > 0:
		return "ok, with required disconnects"
	}
	return "ok"
}

func (r *result) columns() []string {
	if r == nil {
		return slices.Repeat([]string{"-"}, 6)
	}
	timed := func(n int, wait time.Duration) string {
		if n == 0 {
			return "0"
		}
		return fmt.Sprintf("%d (%.1f s)", n, wait.Seconds())
	}
	writes := fmt.Sprint(r.Writes)
	if r.Forwarded > 0 {
		writes += fmt.Sprintf(" (%d forwarded)", r.Forwarded)
	}
	return []string{
		writes, fmt.Sprint(len(r.Disconnected)), fmt.Sprint(len(r.Expired)),
		timed(r.NewSessions, r.LongestWait), timed(r.Served, r.ServedAfter), fmt.Sprint(r.Exits),
	}
}

// markdown returns the table with its notes.
func markdown(rows []row) string {
	var table, notes strings.Builder
	var versions []string
	table.WriteString("Each column is Gopherwood / ZooKeeper.\n\n" +
		"| Cell | Window | Writes | Disconnects | Expired | New sessions (longest wait) | Served | Exits | Verdict |\n" +
		"|---|---|---|---|---|---|---|---|---|\n")
	for _, r := range rows {
		fmt.Fprintf(&table, "| %v | %.0f s |", r.cell, r.cell.window.Seconds())
		zk := r.zk.columns()
		for i, ours := range r.ours.columns() {
			fmt.Fprintf(&table, " %s / %s |", ours, zk[i])
		}
		fmt.Fprintf(&table, " %s |\n", r.verdict())
		for _, measured := range []*result{r.ours, r.zk} {
			if measured != nil && !slices.Contains(versions, measured.Version) {
				versions = append(versions, measured.Version)
			}
		}
		if r.complete() && len(r.excused()) > 0 {
			fmt.Fprintf(&notes, "- %v (%s): %s\n", r.cell, strings.Join(r.excused(), ", "), r.required.reason)
		}
	}
	fmt.Fprintf(&table, "\nNoise margins: %d%% plus %d writes; %d disconnect; %d%% plus %v of a wait; none otherwise.\n",
		writeMarginPercent, writeMargin, disconnectMargin, waitMarginPercent, waitMargin)
	fmt.Fprintf(&table, "\nMeasured: %s.\n", strings.Join(versions, "; "))
	if notes.Len() > 0 {
		fmt.Fprintf(&table, "\nDisconnects that are required so that a lock never has two holders:\n\n%s", &notes)
	}
	return table.String()
}

func TestVerdict(t *testing.T) {
	zk := result{Writes: 100, Disconnected: []string{"a"}, NewSessions: 3}
	for _, c := range []struct {
		want   string
		change func(*row)
	}{
		{"ok", func(r *row) { r.ours.Writes = 82 }},
		{"**worse: writes**", func(r *row) { r.ours.Writes = 81 }},
		{"**worse: writes**", func(r *row) { r.ours.Writes, r.zk.Writes = 0, 1 }},
		{"ok", func(r *row) { r.cell.amount, r.ours.Writes, r.ours.Forwarded = time.Second, 68, 36 }},
		{"**worse: writes**", func(r *row) { r.cell.amount, r.zk.Forwarded = time.Second, 50 }},
		{"ok", func(r *row) { r.ours.Disconnected = []string{"a", "b"} }},
		{"**worse: disconnects**", func(r *row) { r.ours.Disconnected = []string{"a", "b", "c"} }},
		{"ok, with required disconnects", func(r *row) { r.ours.Disconnected = []string{"a", "b", "idle"} }},
		{"**worse: disconnects**", func(r *row) { r.ours.Disconnected = []string{"a", "b", "idle", "idle"} }},
		{"**worse: disconnects**", func(r *row) {
			r.ours.Disconnected, r.zk.Disconnected = []string{"a", "b", "idle"}, []string{"idle"}
		}},
		{"ok, with required disconnects", func(r *row) {
			r.cell, r.ours.Disconnected = cell{fault: outage, window: steadyWindow}, slices.Repeat([]string{"idle"}, 4)
		}},
		{"ok, with required disconnects", func(r *row) {
			r.cell, r.ours.Disconnected = cell{fault: outage, window: steadyWindow}, slices.Repeat([]string{"idle"}, 4)
			r.zk.Disconnected = []string{"idle"}
		}},
		{"**worse: expired**", func(r *row) { r.ours.Expired = []string{"idle"} }},
		{"**worse: new sessions, exits**", func(r *row) { r.ours.NewSessions, r.ours.Exits = 2, 1 }},
		{"ok", func(r *row) { r.ours.LongestWait, r.zk.LongestWait = 4*time.Second, 2*time.Second }},
		{"**worse: wait for a session**", func(r *row) { r.ours.LongestWait, r.zk.LongestWait = 5*time.Second, 2*time.Second }},
		{"**worse: served**", func(r *row) { r.ours.Served, r.zk.Served = 799, 800 }},
		{"**worse: wait until served**", func(r *row) { r.ours.ServedAfter = time.Minute }},
		{"not compared", func(r *row) { r.zk = nil }},
	} {
		r := row{ours: new(zk), zk: new(zk), required: required{clients: []string{"idle"}}}
		c.change(&r)
		if got := r.verdict(); got != c.want {
			t.Errorf("%+v beside %+v: %s, want %s", r.ours, r.zk, got, c.want)
		}
	}
}

func TestCount(t *testing.T) {
	got := count([]event{
		{-time.Second, "writer-leader", "wrote"},
		{time.Second, "writer-leader", "wrote"},
		{2 * time.Second, "idle-leader", "disconnected"},
		{3 * time.Second, "idle-leader", "expired"},
		{4 * time.Second, "idle-leader", "connected"},
		{newClientsAt + time.Second, "new-leader", "connected"},
		{newClientsAt + 2*time.Second, "new-leader", "disconnected"},
		{newClientsAt + 3*time.Second, "new-leader", "connected"},
		{5 * time.Second, "herd-leader", "served"},
		{time.Hour, "writer-leader", "wrote"},
	}, time.Minute)
	if want := []string{"1", "2", "1", "1 (1.0 s)", "1 (5.0 s)", "0"}; !slices.Equal(got.columns(), want) {
		t.Errorf("counted %q, want %q", got.columns(), want)
	}
}

func TestCountForwarded(t *testing.T) {
	got := countForwarded([]event{
		{-time.Second, "writer-leader", "uses a:1"},
		{-time.Second, "writer-follower1", "uses b:1"},
		{time.Second, "writer-leader", "wrote"},
		{killAt + time.Second, "writer-follower1", "wrote"},
		{killAt + 2*time.Second, "writer-leader", "uses c:1"},
		{killAt + 2*time.Second, "writer-leader", "wrote"},
		{time.Hour, "writer-leader", "wrote"},
	}, time.Minute, "b:1")
	if got != 1 {
		t.Errorf("counted %d forwarded writes, want 1", got)
	}
}
