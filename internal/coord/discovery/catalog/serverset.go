package catalog

import (
	"maps"
	"slices"
	"strconv"
)

// serverset is a member of one of Finagle's or Aurora's serversets.
type serverset struct {
	ServiceEndpoint     endpoint
	AdditionalEndpoints map[string]endpoint
	Status              string
	Shard               *int
}

func (s *serverset) instance(base string) Instance {
	i := Instance{ID: base, Host: s.ServiceEndpoint.Host, Port: small(s.ServiceEndpoint.Port)}
	for _, port := range slices.Sorted(maps.Keys(s.AdditionalEndpoints)) {
		e := s.AdditionalEndpoints[port]
		i.namedPort(port, e.Host, small(e.Port))
	}
	if s.Shard != nil {
		i.meta("shard", strconv.Itoa(*s.Shard))
	}
	switch s.Status {
	case "ALIVE", "":
	case "STOPPING":
		i.State = Draining
	default:
		i.State = Down
	}
	return i
}
