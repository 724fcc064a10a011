package membership

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
)

// parse reads "1 2 3=host:port 4o": voters, an address, an observer.
func parse(text string) List {
	l := List{}
	for word := range strings.FieldsSeq(text) {
		name, addr, _ := strings.Cut(word, "=")
		e := Entry{Voter, addr}
		if strings.HasSuffix(name, "o") {
			e.Role = Observer
		}
		l[uint16(name[0]-'0')] = e
	}
	return l
}

// configured is parse with an address for every server.
func configured(text string) List {
	l := parse(text)
	for id, e := range l {
		l[id] = Entry{e.Role, cmp.Or(e.Addr, fmt.Sprintf("h%d:1", id))}
	}
	return l
}

func TestTracker(t *testing.T) {
	for name, c := range map[string]struct {
		steps string // after a start with, and members of, 1 2 3
		state State
		moved []uint16
	}{
		"restart":                      {"start 1 2 3", Applied, nil},
		"edit":                         {"start 1 2 3 4; sync; start 1 2 3 4; sync", Edited, nil},
		"edit of a role":               {"start 1 2 3o; sync", Edited, nil},
		"applied":                      {"start 1 2 3 4; members 1 2 3 4", Applied, nil},
		"partly applied by command":    {"start 1 2 3 4 5; members 1 2 3 4", Edited, nil},
		"overridden by command":        {"start 1 2 3 4 5; members 1 2; start 1 2 3 4 5", Unconfirmed, nil},
		"unedited after a command":     {"members 1 2 3 4; start 1 2 3; sync", Applied, nil},
		"command after an applied one": {"start 1 2 3 4; members 1 2 3 4; members 1 2 3; start 1 2 3 4; sync", Applied, nil},
		"wrong file, reverted":         {"members 1 2 3 4; start 1 2; sync; start 1 2 3; sync", Applied, nil},
		"reverted too late":            {"start 1 2 3 4; start 1 2 3; members 1 2 3 4; sync", Edited, nil},
		"updated while down":           {"members 1 2 3 4; start 1 2 3 4; members 1 2 3; sync", Applied, nil},
		"updated while running":        {"members 1 2 3 4; reload 1 2 3 4; members 1 2 3; start 1 2 3 4; sync", Applied, nil},
		"edited while running":         {"reload 1 2 3 4; start 1 2 3 4; sync", Edited, nil},
		"address in an outdated list":  {"members 1 2 3 4; start 1 2 3=x:2; sync", Applied, []uint16{3}},
		"address edited while running": {"reload 1 2 3=x:2; start 1 2 3=x:2; sync", Applied, []uint16{3}},
		"address recorded":             {"start 1 2 3=x:2; members 1 2 3=x:2", Applied, nil},
		"address overridden":           {"members 1 2 3=h3:1; start 1 2 3=x:2; members 1 2 3=y:3", Applied, nil},
	} {
		var tr Tracker
		members, index := parse("1 2 3"), uint64(1)
		for step := range strings.SplitSeq("start 1 2 3; sync; "+c.steps, "; ") {
			switch verb, list, _ := strings.Cut(step, " "); verb {
			case "start":
				saved, _ := json.Marshal(tr)
				if tr = (Tracker{}); json.Unmarshal(saved, &tr) != nil {
					t.Fatalf("%s: %s does not decode", name, saved)
				}
				tr.Start(configured(list))
				tr.Since = cmp.Or(tr.Since, index)
				tr.Changed(1, parse("7"), parse("8")) // replayed
			case "members":
				index++
				tr.Changed(index, members, parse(list))
				members = parse(list)
			case "reload":
				tr.Reloaded(configured(list), members)
			case "sync":
				tr.CaughtUp(members)
			}
		}
		if tr.State != c.state || !slices.Equal(tr.Moved, c.moved) {
			t.Errorf("%s: %s with moved %v, want %s with %v", name, tr.State, tr.Moved, c.state, c.moved)
		}
	}
}

func TestPlan(t *testing.T) {
	edited := func(list string) Report { return Report{List: configured(list), State: Edited} }
	plain := func(list string, moved ...uint16) Report {
		return Report{List: configured(list), State: Applied, Moved: moved}
	}
	old, five := plain("1 2 3"), edited("1 2 3 4 5")
	for name, c := range map[string]struct {
		reports []Report // of servers 1, 2, …; the members are 1 2 3
		want    string
	}{
		"a majority":                    {[]Report{five, five, old}, "1 2 3 4 5"},
		"one file, and the new servers": {[]Report{five, old, old, five, five}, ""},
		"edits that disagree":           {[]Report{five, edited("1 2"), old}, ""},
		"unedited":                      {[]Report{plain("1 2"), plain("1 2"), old}, ""},
		"no quorum afterwards":          {[]Report{five, five}, ""},
		"an absent observer":            {[]Report{edited("1 2 4o"), edited("1 2 4o")}, "1 2"},
		"moved":                         {[]Report{plain("1 2 3=x:2", 3), old, plain("1 2 3=x:2", 3)}, "1 2 3=x:2"},
		"not there yet":                 {[]Report{plain("1 2 3=x:2", 3), plain("1 2 3=x:2", 3), old}, ""},
		"moved in its own file only":    {[]Report{old, old, plain("1 2 3=x:2", 3)}, ""},
		"moved, with a wildcard":        {[]Report{plain("1 2 3=x:1", 3), plain("1 2 3=x:1", 3), plain("1 2 3=0.0.0.0:1")}, "1 2 3=x:1"},
		"a typo, with a wildcard":       {[]Report{plain("1 2 3=typo:2", 3), plain("1 2 3=x:2", 3), plain("1 2 3=0.0.0.0:2", 3)}, ""},
	} {
		reports := map[uint16]Report{}
		for i, r := range c.reports {
			reports[uint16(i+1)] = r
		}
		if got := Plan(parse("1 2 3"), reports); !maps.Equal(got, parse(c.want)) {
			t.Errorf("%s: %v, want %q", name, got, c.want)
		}
	}
}
