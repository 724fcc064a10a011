package admin

import (
	"encoding/json"

	"gopherwood/internal/platform/member"
)

// JSON uses the server IDs that operators see: server 0 is 0 in JSON, but 65535 in Go, where 0 means no server. So
// "leader" is omitted when there is no leader.

// MarshalJSON implements json.Marshaler.
func (s Status) MarshalJSON() ([]byte, error) {
	type plain Status
	out := struct {
		Server uint64 `json:"server"`
		plain
		Leader *uint64 `json:"leader,omitempty"`
	}{member.Number(s.Server), plain(s), leaderOut(s.Leader)}
	return json.Marshal(out)
}

// UnmarshalJSON implements json.Unmarshaler.
func (s *Status) UnmarshalJSON(b []byte) error {
	type plain Status
	in := struct {
		Server uint16 `json:"server"`
		*plain
		Leader *uint16 `json:"leader"`
	}{plain: (*plain)(s)}
	if err := json.Unmarshal(b, &in); err != nil {
		return err
	}
	s.Server, s.Leader = member.Inside(uint64(in.Server)), leaderIn(in.Leader)
	return nil
}

// MarshalJSON implements json.Marshaler.
func (m Member) MarshalJSON() ([]byte, error) {
	type plain Member
	return json.Marshal(struct {
		Server uint64 `json:"server"`
		plain
	}{member.Number(m.Server), plain(m)})
}

// UnmarshalJSON implements json.Unmarshaler.
func (m *Member) UnmarshalJSON(b []byte) error {
	type plain Member
	if err := json.Unmarshal(b, (*plain)(m)); err != nil {
		return err
	}
	m.Server = member.Inside(uint64(m.Server))
	return nil
}

// MarshalJSON implements json.Marshaler.
func (e Error) MarshalJSON() ([]byte, error) {
	type plain Error
	return json.Marshal(struct {
		plain
		Leader *uint64 `json:"leader,omitempty"`
	}{plain(e), leaderOut(e.Leader)})
}

// UnmarshalJSON implements json.Unmarshaler.
func (e *Error) UnmarshalJSON(b []byte) error {
	type plain Error
	in := struct {
		*plain
		Leader *uint16 `json:"leader"`
	}{plain: (*plain)(e)}
	if err := json.Unmarshal(b, &in); err != nil {
		return err
	}
	e.Leader = leaderIn(in.Leader)
	return nil
}

func leaderOut(inside uint16) *uint64 {
	if inside == 0 {
		return nil
	}
	return new(member.Number(inside))
}

func leaderIn(number *uint16) uint16 {
	if number == nil {
		return 0
	}
	return member.Inside(uint64(*number))
}
