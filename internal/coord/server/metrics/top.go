package metrics

import (
	"cmp"
	"slices"
	"strings"
)

// Top is the heaviest talkers of a server or of several, at one moment. Its JSON is the answer of the command top.
type Top struct {
	RequestsPerSecond float64 `json:"requests_per_second"`
	BytesPerSecond    float64 `json:"bytes_per_second"`
	HalfLifeSeconds   float64 `json:"half_life_seconds"`
	LookedAtOneOf     int64   `json:"looked_at_one_of"`

	Clients      []Talker `json:"clients"`
	Users        []Talker `json:"users"`
	Prefixes     []Talker `json:"path_prefixes"`
	Operations   []Talker `json:"operations"`
	Combinations []Talker `json:"combinations"` // of a client, an operation and a prefix
}

// Talker is a row of a Top. Its figures are per second.
type Talker struct {
	Name
	Requests  float64 `json:"requests_per_second"` // may be too high
	AtLeast   float64 `json:"at_least"`            // is not
	Writes    float64 `json:"writes_per_second"`
	Bytes     float64 `json:"bytes_per_second"`     // of requests and of the replies to reads
	BytesOut  float64 `json:"bytes_out_per_second"` // the latter
	Share     float64 `json:"share"`                // of all requests
	ByteShare float64 `json:"byte_share"`
}

// Name is what a Talker is about. The fields that its list does not go by are empty.
type Name struct {
	Client    string `json:"client"`
	User      string `json:"user"`
	Operation string `json:"operation"`
	Path      string `json:"path"`
}

// String joins the fields that are set.
func (n Name) String() string {
	parts := []string{n.Client, n.User, n.Operation, n.Path}
	return strings.Join(slices.DeleteFunc(parts, func(part string) bool { return part == "" }), " ")
}

// Lists returns the five lists.
func (t *Top) Lists() []*[]Talker {
	return []*[]Talker{&t.Clients, &t.Users, &t.Prefixes, &t.Operations, &t.Combinations}
}

// Add adds the figures of another server. Rank must follow.
func (t *Top) Add(other *Top) {
	t.RequestsPerSecond += other.RequestsPerSecond
	t.BytesPerSecond += other.BytesPerSecond
	for i, list := range t.Lists() {
		for _, o := range *other.Lists()[i] {
			at := slices.IndexFunc(*list, func(k Talker) bool { return k.Name == o.Name })
			if at < 0 {
				*list = append(*list, o)
				continue
			}
			k := &(*list)[at]
			k.Requests, k.AtLeast, k.Writes = k.Requests+o.Requests, k.AtLeast+o.AtLeast, k.Writes+o.Writes
			k.Bytes, k.BytesOut = k.Bytes+o.Bytes, k.BytesOut+o.BytesOut
		}
	}
}

// Orders are the ways to rank talkers, by their names.
var Orders = map[string]func(t *Top, k *Talker) float64{
	"":          func(t *Top, k *Talker) float64 { return max(share(k.AtLeast, t.RequestsPerSecond), k.ByteShare) },
	"requests":  func(_ *Top, k *Talker) float64 { return k.AtLeast },
	"bytes":     func(_ *Top, k *Talker) float64 { return k.Bytes },
	"bytes-in":  func(_ *Top, k *Talker) float64 { return k.Bytes - k.BytesOut },
	"bytes-out": func(_ *Top, k *Talker) float64 { return k.BytesOut },
}

// share is at most 1: the total of a server of 0.5.0 lacks its bytes.
func share(part, total float64) float64 { return rounded(part / max(total, part, 1e-9)) }

// Rank sets the shares, and keeps the n heaviest of each list in one of the Orders.
func (t *Top) Rank(order string, n int) {
	weight := Orders[order]
	for _, list := range t.Lists() {
		all := append([]Talker{}, *list...)
		for i := range all {
			all[i].Share, all[i].ByteShare = share(all[i].Requests, t.RequestsPerSecond), share(all[i].Bytes, t.BytesPerSecond)
		}
		slices.SortFunc(all, func(a, b Talker) int {
			return cmp.Or(cmp.Compare(weight(t, &b), weight(t, &a)),
				cmp.Compare(b.AtLeast, a.AtLeast), cmp.Compare(a.String(), b.String()))
		})
		*list = all[:min(n, len(all))]
	}
}

// rounded keeps three digits behind the point.
func rounded(v float64) float64 { return float64(int64(v*1000+0.5)) / 1000 }
