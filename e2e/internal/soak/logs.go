package soak

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Expected is a log message that may appear. Any other is a failure, so a new automatic action is noticed.
type Expected struct {
	// Message is what the message begins with.
	Message string
	// Error, if set, is a part of the attribute "error".
	Error string
	// Routine says that the load causes it. Otherwise it needs a fault.
	Routine bool
	// Blames is the attribute that names the server which the action is against. That must be one with the fault.
	// It is an ID, or a text that names the two ends of a link.
	Blames string
}

// Routine is the messages that the load causes.
func Routine(messages ...string) (all []Expected) {
	for _, m := range messages {
		all = append(all, Expected{Message: m, Routine: true})
	}
	return all
}

// Reactions is the messages that any fault may cause.
func Reactions(messages ...string) (all []Expected) {
	for _, m := range messages {
		all = append(all, Expected{Message: m})
	}
	return all
}

// Against is the messages of actions against the server that an attribute names.
func Against(attribute string, messages ...string) (all []Expected) {
	for _, m := range messages {
		all = append(all, Expected{Message: m, Blames: attribute})
	}
	return all
}

// RaftMessages are those of every Raft member.
var RaftMessages = slices.Concat(
	Routine("snapshot written"),
	Reactions("peer: up", "peer: down", "peer: connected", "peer: connection lost", "peer: cannot connect",
		"peer: refused a connection", "there is no leader", "no quorum", "raft: ",
		"another member reports a higher commit index", "writes do not get through", "writes do not reach a majority"),
)

var attribute = regexp.MustCompile(`([\w.]+)=("(?:[^"\\]|\\.)*"|\S*)`)

// parseLine reads a line in the text format of log/slog. Of two attributes with one name, the last counts.
func parseLine(line string) map[string]string {
	fields := map[string]string{}
	for _, m := range attribute.FindAllStringSubmatch(line, -1) {
		if text, err := strconv.Unquote(m[2]); err == nil {
			m[2] = text
		}
		fields[m[1]] = m[2]
	}
	return fields
}

// audit looks for the cause of each line that was logged during a run.
type audit struct {
	*timeline
	expected []Expected

	counts      map[string]int      // by message and cause
	unexplained map[string][]string // lines, by message
}

func newAudit(l *timeline, expected []Expected) *audit {
	return &audit{l, expected, map[string]int{}, map[string][]string{}}
}

func (a *audit) read(log string) {
	var at time.Time // a line without a time, such as one of a panic, has that of the line before it
	for line := range strings.Lines(log) {
		fields := parseLine(line)
		if t, err := time.Parse(time.RFC3339Nano, fields["time"]); err == nil {
			at = t
		}
		if at.Before(a.began) || at.After(a.ended) {
			continue
		}
		cause, explained := a.cause(at, fields)
		a.counts[fmt.Sprintf("%s %s [%s]", fields["level"], fields["msg"], cause)]++
		if lines := a.unexplained[fields["msg"]]; !explained && len(lines) < maxExamples {
			a.unexplained[fields["msg"]] = append(lines, cause+": "+strings.TrimSpace(line))
		}
	}
}

func (a *audit) cause(at time.Time, fields map[string]string) (cause string, explained bool) {
	i := slices.IndexFunc(a.expected, func(e Expected) bool {
		return strings.HasPrefix(fields["msg"], e.Message) && strings.Contains(fields["error"], e.Error)
	})
	fault, disturbed := a.at(at)
	switch {
	case i >= 0 && a.expected[i].Routine:
		return "routine", true
	case !disturbed:
		return "without a fault", false
	case i < 0:
		return "unexpected at " + fault.name, false
	case a.expected[i].Blames != "":
		if !names(fields[a.expected[i].Blames], fault) {
			return "against another server at the " + fault.String(), false
		}
	}
	return "fault", true
}

var serverID = regexp.MustCompile(`(?:^|server )(\d+)`)

// names reports whether an attribute names a server with the fault.
func names(value string, fault incident) bool {
	return slices.ContainsFunc(serverID.FindAllStringSubmatch(value, -1), func(m []string) bool {
		id, _ := strconv.Atoi(m[1])
		return id != 0 && (id == fault.server || id == fault.partner)
	})
}

func (a *audit) summary() (lines []string) {
	for _, key := range slices.Sorted(maps.Keys(a.counts)) {
		lines = append(lines, fmt.Sprintf("%7d %s", a.counts[key], key))
	}
	return lines
}

func (a *audit) failures() (lines []string) {
	for _, message := range slices.Sorted(maps.Keys(a.unexplained)) {
		lines = append(lines, a.unexplained[message]...)
	}
	return lines
}
