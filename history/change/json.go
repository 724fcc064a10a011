package change

import (
	"bytes"
	"encoding/json"

	"gopherwood/internal/coord/wire"
)

// The JSON form of the records, which docs/reference/http-api.md specifies. Each type has a mirror with the field names.

// marshal leaves <, > and & as they are: the caller's encoder decides whether to escape them.
func marshal(v any) ([]byte, error) {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	err := e.Encode(v)
	return b.Bytes(), err
}

// unmarshal decodes a mirror and converts it.
func unmarshal[T, Mirror any](b []byte, to *T, convert func(*Mirror) T) error {
	var m Mirror
	if err := json.Unmarshal(b, &m); err != nil {
		return err
	}
	*to = convert(&m)
	return nil
}

// convertAll converts each element; it returns nil for none.
func convertAll[From, To any](from []From, convert func(*From) To) (to []To) {
	for i := range from {
		to = append(to, convert(&from[i]))
	}
	return to
}

// orEmpty makes JSON show [] and not null.
func orEmpty[T any](list []T) []T {
	if list == nil {
		return []T{}
	}
	return list
}

type jsonTransaction struct {
	Zxid    Hex          `json:"zxid"`
	Time    Millis       `json:"time"`
	Cause   Cause        `json:"cause"`
	Author  jsonAuthor   `json:"author"`
	Changes []jsonChange `json:"changes"`
}

func (t *Transaction) mirror() jsonTransaction {
	return jsonTransaction{Hex(t.Zxid), Millis(t.TimeMs), t.Cause, t.Author.mirror(), orEmpty(convertAll(t.Changes, (*Change).mirror))}
}

func (j *jsonTransaction) value() Transaction {
	return Transaction{int64(j.Zxid), int64(j.Time), j.Cause, j.Author.value(), convertAll(j.Changes, (*jsonChange).value)}
}

// MarshalJSON implements json.Marshaler.
func (t Transaction) MarshalJSON() ([]byte, error) { return marshal(t.mirror()) }

// UnmarshalJSON implements json.Unmarshaler.
func (t *Transaction) UnmarshalJSON(b []byte) error { return unmarshal(b, t, (*jsonTransaction).value) }

type jsonAuthor struct {
	Session  Hex      `json:"session,omitzero"`
	Address  string   `json:"address,omitempty"`
	Users    []string `json:"users,omitempty"`
	Withheld bool     `json:"withheld,omitempty"`
}

func (a *Author) mirror() jsonAuthor {
	return jsonAuthor{Hex(a.Session), a.Address, a.Users, a.Withheld}
}
func (j *jsonAuthor) value() Author { return Author{int64(j.Session), j.Address, j.Users, j.Withheld} }

// MarshalJSON implements json.Marshaler.
func (a Author) MarshalJSON() ([]byte, error) { return marshal(a.mirror()) }

// UnmarshalJSON implements json.Unmarshaler.
func (a *Author) UnmarshalJSON(b []byte) error { return unmarshal(b, a, (*jsonAuthor).value) }

type jsonChange struct {
	Op     Op          `json:"op"`
	Path   string      `json:"path"`
	Before *jsonNode   `json:"before,omitempty"`
	After  *jsonNode   `json:"after,omitempty"`
	Parent *jsonParent `json:"parent,omitempty"`
}

func (c *Change) mirror() jsonChange {
	j := jsonChange{Op: c.Op, Path: c.Path}
	if c.Before != nil {
		j.Before = new(c.Before.mirror())
	}
	if c.After != nil {
		j.After = new(c.After.mirror())
	}
	if p := c.Parent; p != nil {
		j.Parent = &jsonParent{p.Before.mirror(), p.After.mirror(), jsonACLOf(p.ACL)}
	}
	return j
}

func (j *jsonChange) value() Change {
	c := Change{Op: j.Op, Path: j.Path}
	if j.Before != nil {
		c.Before = new(j.Before.value())
	}
	if j.After != nil {
		c.After = new(j.After.value())
	}
	if p := j.Parent; p != nil {
		c.Parent = &Parent{p.Before.value(), p.After.value(), aclOf(p.ACL)}
	}
	return c
}

// MarshalJSON implements json.Marshaler.
func (c Change) MarshalJSON() ([]byte, error) { return marshal(c.mirror()) }

// UnmarshalJSON implements json.Unmarshaler.
func (c *Change) UnmarshalJSON(b []byte) error { return unmarshal(b, c, (*jsonChange).value) }

type jsonParent struct {
	Before jsonCounters `json:"before"`
	After  jsonCounters `json:"after"`
	ACL    []jsonEntry  `json:"acl,omitempty"`
}

type jsonCounters struct {
	Sequence    int32 `json:"sequence"`
	NumChildren int32 `json:"numChildren"`
	Pzxid       Hex   `json:"pzxid"`
}

func (c Counters) mirror() jsonCounters { return jsonCounters{c.Sequence, c.NumChildren, Hex(c.Pzxid)} }
func (j jsonCounters) value() Counters  { return Counters{j.Sequence, j.NumChildren, int64(j.Pzxid)} }

type jsonNode struct {
	wire.JSONData
	Stat      jsonStat    `json:"stat,omitzero"`
	ACL       []jsonEntry `json:"acl,omitempty"`
	Kind      Kind        `json:"kind,omitzero"`
	TTLMs     int64       `json:"ttlMs,omitempty"`
	Sequence  int32       `json:"sequence,omitempty"`
	Excluded  bool        `json:"excluded,omitempty"`
	Withheld  bool        `json:"withheld,omitempty"`
	ACLMasked bool        `json:"aclMasked,omitempty"`
}

func (n *Node) mirror() jsonNode {
	return jsonNode{wire.JSONDataOf(n.Data), jsonStatOf(n.Stat), jsonACLOf(n.ACL), n.Kind, n.TTLMs, n.Sequence, n.Excluded, n.Withheld, n.ACLMasked}
}

func (j *jsonNode) value() Node {
	return Node{j.Bytes(), j.Stat.stat(), aclOf(j.ACL), j.Kind, j.TTLMs, j.Sequence, j.Excluded, j.Withheld, j.ACLMasked}
}

// MarshalJSON implements json.Marshaler.
func (n Node) MarshalJSON() ([]byte, error) { return marshal(n.mirror()) }

// UnmarshalJSON implements json.Unmarshaler.
func (n *Node) UnmarshalJSON(b []byte) error { return unmarshal(b, n, (*jsonNode).value) }

type jsonPage struct {
	Ensemble     string            `json:"ensemble"`
	After        Hex               `json:"after"`
	Through      Hex               `json:"through"`
	Last         Hex               `json:"last"`
	Start        *Interval         `json:"start,omitempty"`
	Withheld     int               `json:"withheld,omitempty"`
	Transactions []jsonTransaction `json:"transactions"`
}

// MarshalJSON implements json.Marshaler.
func (p Page) MarshalJSON() ([]byte, error) {
	return marshal(jsonPage{
		p.Ensemble, Hex(p.After), Hex(p.Through), Hex(p.Last), p.Start, p.Withheld, orEmpty(convertAll(p.Transactions, (*Transaction).mirror)),
	})
}

// UnmarshalJSON implements json.Unmarshaler.
func (p *Page) UnmarshalJSON(b []byte) error {
	return unmarshal(b, p, func(j *jsonPage) Page {
		return Page{
			Ensemble: j.Ensemble, After: int64(j.After), Through: int64(j.Through), Last: int64(j.Last), Start: j.Start,
			Withheld: j.Withheld, Transactions: convertAll(j.Transactions, (*jsonTransaction).value),
		}
	})
}

type jsonInterval struct {
	After   Hex    `json:"after"`
	Through Hex    `json:"through"`
	From    Millis `json:"from,omitzero"`
	Until   Millis `json:"until,omitzero"`
	Reset   bool   `json:"reset,omitempty"`
}

// MarshalJSON implements json.Marshaler.
func (i Interval) MarshalJSON() ([]byte, error) {
	return marshal(jsonInterval{Hex(i.After), Hex(i.Through), Millis(i.FromMs), Millis(i.UntilMs), i.Reset})
}

// UnmarshalJSON implements json.Unmarshaler.
func (i *Interval) UnmarshalJSON(b []byte) error {
	return unmarshal(b, i, func(j *jsonInterval) Interval {
		return Interval{After: int64(j.After), Through: int64(j.Through), FromMs: int64(j.From), UntilMs: int64(j.Until), Reset: j.Reset}
	})
}

// jsonStatus lacks the methods of a Status.
type jsonStatus Status

// MarshalJSON implements json.Marshaler.
func (s Status) MarshalJSON() ([]byte, error) {
	s.Intervals = orEmpty(s.Intervals)
	return marshal(jsonStatus(s))
}

// UnmarshalJSON implements json.Unmarshaler.
func (s *Status) UnmarshalJSON(b []byte) error { return json.Unmarshal(b, (*jsonStatus)(s)) }

type jsonRevival struct {
	Action Action `json:"action"`
	Path   string `json:"path"`
	wire.JSONData
	ACL      []jsonEntry `json:"acl,omitempty"`
	Kind     Kind        `json:"kind,omitzero"`
	TTLMs    int64       `json:"ttlMs,omitempty"`
	Version  int32       `json:"version,omitempty"`
	Aversion int32       `json:"aversion,omitempty"`
	Ctime    Millis      `json:"ctime,omitzero"`
	Sequence int32       `json:"sequence,omitempty"`
	Guard    Hex         `json:"guard,omitzero"`
}

// MarshalJSON implements json.Marshaler.
func (r Revival) MarshalJSON() ([]byte, error) {
	return marshal(jsonRevival{
		r.Action, r.Path, wire.JSONDataOf(r.Data), jsonACLOf(r.ACL), r.Kind, r.TTLMs, r.Version, r.Aversion, Millis(r.Ctime), r.Sequence, Hex(r.Guard),
	})
}

// UnmarshalJSON implements json.Unmarshaler.
func (r *Revival) UnmarshalJSON(b []byte) error {
	return unmarshal(b, r, func(j *jsonRevival) Revival {
		return Revival{j.Action, j.Path, j.Bytes(), aclOf(j.ACL), j.Kind, j.TTLMs, j.Version, j.Aversion, int64(j.Ctime), j.Sequence, int64(j.Guard)}
	})
}
