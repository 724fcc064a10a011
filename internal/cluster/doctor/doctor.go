// Package doctor finds what is wrong with an ensemble, and says what to do about it.
//
//	each member's status and Source ─▶ Examine ─▶ the checks of checks.go and of the Service ─▶ Report
//
// "gopherwood cluster doctor", the console and the simulator all call Examine. The caller finds the members and asks
// for their status; the package fetches the rest.
package doctor

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"

	"gopherwood/internal/platform/member"
)

// Note is the level of a finding that says only what the caller has no access to. The others are "error" and "warning".
const Note = "note"

// Finding is something that is wrong.
type Finding struct {
	Level  string `json:"level"`            // "error", "warning" or Note
	Server uint16 `json:"server,omitempty"` // 0: the ensemble
	What   string `json:"what"`
	Do     string `json:"do"` // what to do about it
}

// MarshalJSON implements json.Marshaler: a server has the number that people know it by, and the ensemble has none.
func (f Finding) MarshalJSON() ([]byte, error) {
	type plain Finding
	out := struct {
		plain
		Server *uint64 `json:"server,omitempty"`
	}{plain: plain(f)}
	if f.Server != 0 {
		out.Server = new(member.Number(f.Server))
	}
	return json.Marshal(out)
}

// Report is what was found. Examine makes one.
type Report struct {
	Healthy  bool      `json:"healthy"` // no finding is an error
	Findings []Finding `json:"findings"`

	loginsFail bool // see logins
	hasQuorum  bool // see orRecover
	service    *Service
}

// Add adds a finding: what is wrong, as a format with its arguments, and what to do about it. Server 0 is the ensemble.
func (r *Report) Add(level string, server uint16, do, what string, args ...any) {
	r.Healthy = r.Healthy && level != "error"
	r.Findings = append(r.Findings, Finding{Level: level, Server: server, What: fmt.Sprintf(what, args...), Do: do})
}

// WorstFirst are the findings, errors before warnings, and the ensemble's before those of one server, otherwise in
// their order.
func (r *Report) WorstFirst() []Finding {
	all := slices.Clone(r.Findings)
	slices.SortStableFunc(all, func(a, b Finding) int {
		return cmp.Or(cmp.Compare(a.Level, b.Level), cmp.Compare(min(a.Server, 1), min(b.Server, 1))) // "error" < "warning"
	})
	return all
}
