package catalog

import (
	"cmp"
	"encoding/json"
	"strings"
)

// curatorInstance is Curator's ServiceInstance, which Spring Cloud and Dubbo 3 write, too.
type curatorInstance struct {
	ID      string
	Address string
	Port    int
	SSLPort int
	Enabled *bool
	Payload json.RawMessage
	Labels  []string // written by "gopherwood register"; Curator ignores them
}

func (c *curatorInstance) instance(base string) Instance {
	i := Instance{ID: cmp.Or(c.ID, base), Host: c.Address, Port: small(c.Port)}
	if c.SSLPort > 0 {
		i.Port, i.Secure = small(c.SSLPort), true
		if c.Port > 0 {
			i.namedPort("http", c.Address, small(c.Port))
		}
	}
	if c.Enabled != nil && !*c.Enabled {
		i.State = Draining
	}
	for _, l := range c.Labels {
		i.tag(l)
	}
	var payload struct{ Metadata map[string]any }
	if json.Unmarshal(c.Payload, &payload) != nil { // an application's own type
		return i
	}
	for key, value := range payload.Metadata { // into a map
		i.meta(key, text(value))
	}
	i.tag(i.Meta["version"])
	i.tag(i.Meta["zone"])
	for t := range strings.SplitSeq(i.Meta["tags"], ",") {
		i.tag(t)
	}
	switch i.Meta["instance_status"] {
	case "", "UP":
	case "OUT_OF_SERVICE":
		i.State = Draining
	default:
		i.State = Down
	}
	return i
}
