package soak

import (
	"fmt"
	"time"
)

// incident is one fault.
type incident struct {
	name            string
	server, partner int // the partner is 0 unless only the link to it fails
	began, ended    time.Time
}

func (i incident) String() string {
	if i.partner != 0 {
		return fmt.Sprintf("%s of servers %d and %d", i.name, i.server, i.partner)
	}
	return fmt.Sprintf("%s of server %d", i.name, i.server)
}

// timeline is a run with its faults.
type timeline struct {
	began, ended time.Time
	incidents    []incident
}

// at returns the fault that is under way at a time, or has just ended.
func (l *timeline) at(t time.Time) (incident, bool) {
	for _, i := range l.incidents {
		if !t.Before(i.began) && t.Before(i.ended.Add(aftermath)) {
			return i, true
		}
	}
	return incident{}, false
}

// progress is 0 at the start of the run, and 1 at its end.
func (l *timeline) progress(t time.Time) float64 {
	return t.Sub(l.began).Seconds() / l.ended.Sub(l.began).Seconds()
}
