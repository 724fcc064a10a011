package health

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"gopherwood/history/change"
	"gopherwood/internal/cluster/doctor"
	"gopherwood/internal/coord/admin/adminserver"
)

// Settings are the values of settings that should not differ, by key and server.
type Settings map[string]map[uint16]string

// Add notes those of one server.
func (s Settings) Add(server uint16, values map[string]string) {
	for key, value := range values {
		if s[key] == nil {
			s[key] = map[uint16]string{}
		}
		s[key][server] = value
	}
}

// AddHistory notes those in the status of a server's history.
func (s Settings) AddHistory(server uint16, h change.Status) {
	s.Add(server, map[string]string{"history.maxAge": (time.Duration(h.MaxAgeMs) * time.Millisecond).String()})
	if h.Enabled {
		s.Add(server, map[string]string{
			"history.maxBytes": fmt.Sprint(h.MaxBytes), "history.exclude": strings.Join(slices.Sorted(slices.Values(h.Excluded)), ","),
		})
	}
}

func checkSettings(e *doctor.Exam) {
	all := Settings{}
	for m, values := range doctor.Answers[adminserver.Settings](e, settingsRoute) {
		all.Add(m.Status.Server, *values)
	}
	delete(all, adminserver.ServersKey)
	for m, history := range doctor.Answers[change.Status](e, historyRoute) {
		all.AddHistory(m.Status.Server, *history)
	}
	compareSettings(e.Report, all)
}

// compareSettings warns of each one that differs between servers.
func compareSettings(r *doctor.Report, s Settings) {
	for _, key := range slices.Sorted(maps.Keys(s)) {
		servers := map[string][]uint16{}
		for _, server := range slices.Sorted(maps.Keys(s[key])) {
			servers[s[key][server]] = append(servers[s[key][server]], server)
		}
		if len(servers) < 2 {
			continue
		}
		var groups []string
		for _, value := range slices.Sorted(maps.Keys(servers)) {
			groups = append(groups, fmt.Sprintf("%q on %s", value, doctor.ServerList(servers[value])))
		}
		do := "finish the rolling restart, or give all servers the same value"
		if key == "history.exclude" {
			do += "; what one server excludes can be read from the others until it is purged"
		}
		r.Add("warning", 0, do, "%s differs: %s", strings.Map(doctor.Printable, key), strings.Join(groups, "; "))
	}
}
