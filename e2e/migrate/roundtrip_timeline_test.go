package migrate

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"gopherwood/e2e/internal/ensemble"
)

// timelineLogging has ZooKeeper log the steps of an election, with their times.
const timelineLogging = "-Dorg.slf4j.simpleLogger.showDateTime=true -Dorg.slf4j.simpleLogger.dateTimeFormat=yyyy-MM-dd_HH:mm:ss.SSSXXX " +
	"-Dorg.slf4j.simpleLogger.log.org.apache.zookeeper.server.quorum=info -Dorg.slf4j.simpleLogger.log.org.apache.zookeeper.server.ZooKeeperServer=info"

// logLine matches the time at the start of a line of either system's log.
var logLine = regexp.MustCompile(`(?m)^(?:time=)?(\d{4}-\d\d-\d\d)[T_](\S+) (.*)$`)

// milestone matches the messages that belong in a timeline.
var milestone = regexp.MustCompile(`Becoming an? [a-z ]+|(Leader|ZooKeeperServer) - Shutting down|- (OBSERVING|FOLLOWING|LEADING|LOOKING)$|` +
	`Snapshot taken.*|Getting a \w+|received UPTODATE|Have quorum|` +
	`ZooKeeper has handed over|cutover complete|following ZooKeeper|snapshot written`)

// logTimeline logs what both ensembles did while the writers paused.
func logTimeline(t *testing.T, pauses []pause, theirs, ours *ensemble.Ensemble) {
	t.Helper()
	type event struct {
		at   time.Time
		what string
	}
	var events []event
	for i, p := range pauses {
		who := fmt.Sprintf("writer %d (%s)", i, groups[i%len(groups)])
		events = append(events, event{p.from, who + " pauses"}, event{p.from.Add(p.length), who + " resumes"})
	}
	byTime := func(a, b event) int { return a.at.Compare(b.at) }
	from, until := slices.MinFunc(events, byTime).at, slices.MaxFunc(events, byTime).at
	for _, e := range []*ensemble.Ensemble{theirs, ours} {
		for _, s := range e.Servers {
			log, err := os.ReadFile(s.LogPath())
			if err != nil {
				t.Fatal(err)
			}
			for _, m := range logLine.FindAllStringSubmatch(string(log), -1) {
				at, err := time.Parse(time.RFC3339Nano, m[1]+"T"+m[2])
				if what := milestone.FindString(m[3]); err == nil && !at.Before(from) && !at.After(until) && what != "" {
					events = append(events, event{at, fmt.Sprintf("%s %d: %s", e.Target, s.ID, what)})
				}
			}
		}
	}
	slices.SortStableFunc(events, byTime)
	var text strings.Builder
	for _, e := range events {
		fmt.Fprintf(&text, "\n%6.3f s  %s", e.at.Sub(from).Seconds(), e.what)
	}
	t.Log("timeline:", text.String())
}
