package soak

import (
	"encoding/xml"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"
)

// twoHours has a fault on server 2 in the second minute of every three.
func twoHours() *timeline {
	l := &timeline{began: time.Date(2026, 1, 2, 0, 0, 0, 0, time.UTC)}
	l.ended = l.began.Add(2 * time.Hour)
	for at := l.began.Add(time.Minute); at.Before(l.ended); at = at.Add(3 * time.Minute) {
		l.incidents = append(l.incidents, incident{name: "loss", server: 2, began: at, ended: at.Add(30 * time.Second)})
	}
	return l
}

func TestTrends(t *testing.T) {
	l, r := twoHours(), rand.New(rand.NewPCG(1, 0))
	for name, c := range map[string]struct {
		value func(progress float64, disturbed bool) float64
		rises bool
	}{
		"noise":              {func(float64, bool) float64 { return 20 + 20*r.Float64() }, false},
		"warming up":         {func(p float64, _ bool) float64 { return 400 * min(p, 0.25) }, false},
		"a leak under noise": {func(p float64, _ bool) float64 { return 20 + 40*p + 20*r.Float64() }, true},
		"only during faults": {func(p float64, disturbed bool) float64 {
			if disturbed {
				return 1000 * p
			}
			return 20
		}, false},
	} {
		s := &series{quantity: heap, owner: "<" + name + ">"}
		for at := l.began; at.Before(l.ended); at = at.Add(samplePeriod) {
			_, disturbed := l.at(at)
			s.points = append(s.points, point{at, c.value(l.progress(at), disturbed)})
		}
		if summary, rises := s.judge(l); rises != c.rises || !strings.Contains(summary, "from") {
			t.Errorf("%s; rises: %t", summary, rises)
		}
		if err := xml.Unmarshal([]byte(plot(l, []*series{s})), new(struct{})); err != nil {
			t.Errorf("the plot of %s: %v", name, err)
		}
		if rows := strings.Count(table(l, []*series{s}), "\n"); rows != 1+len(s.points) {
			t.Errorf("%d rows for %d samples", rows, len(s.points))
		}
	}
}

func TestAudit(t *testing.T) {
	l := twoHours()
	expected := slices.Concat(Routine("snapshot written"), Against("which", "excluded"), Reactions("new leader"))
	expected = append(expected, Expected{Message: "login failed", Error: "blocked", Routine: true})
	for _, c := range []struct {
		second    int
		line      string
		explained bool
	}{
		{-1, `msg=starting`, true},
		{10, `msg="snapshot written" took=1s`, true},
		{10, `msg="new leader"`, false},
		{70, `msg="new leader"`, true},
		{100, `msg="new leader"`, true},
		{170, `msg="new leader"`, false},
		{70, `msg="this server is fenced"`, false},
		{70, `msg=excluded which=2 why="which=3"`, true},
		{70, `msg=excluded which=3`, false},
		{70, `msg=excluded`, false},
		{10, `msg="login failed" error="the user is blocked"`, true},
		{70, `msg="login failed" error="wrong password"`, false},
		{70, `msg=excluded which="server 1 can't reach server 2"`, true},
		{70, `msg=excluded which="disk 2 of server 1 does not acknowledge the writes of server 3"`, false},
		{10, "msg=\"snapshot written\"\npanic: oops", false},
	} {
		a, at := newAudit(l, expected), l.began.Add(time.Duration(c.second)*time.Second)
		a.read(fmt.Sprintf("time=%s level=INFO %s\n", at.Format(time.RFC3339), c.line))
		if explained := len(a.failures()) == 0; explained != c.explained {
			t.Errorf("after %d s, %s: %q", c.second, c.line, a.summary())
		}
	}
}
