package catalog

import (
	"encoding/json"
	"strconv"
	"strings"
)

// kafkaBroker is /brokers/ids/N. Without a PLAINTEXT listener its host is null.
type kafkaBroker struct {
	Host      string
	Port      int
	Endpoints []string // LISTENER://host:port
	Rack      string
}

func (b *kafkaBroker) instance(base string) Instance {
	i := Instance{ID: base}
	if b.Host != "" && b.Port > 0 {
		i.Host, i.Port = b.Host, small(b.Port)
	}
	i.tag(b.Rack)
	i.meta("rack", b.Rack)
	for _, e := range b.Endpoints {
		listener, addr, _ := strings.Cut(e, "://")
		host, port := hostPort(addr)
		if i.Host == "" {
			i.Host, i.Port = host, port
		}
		i.namedPort(listener, host, port)
	}
	return i
}

// kafkaController is /controller, beside /brokers.
func kafkaController(n *node) (r Record, ok bool) {
	var c struct{ BrokerID *int }
	if n.base != "controller" || json.Unmarshal(head(n.data), &c) != nil || c.BrokerID == nil {
		return r, false
	}
	r = n.record("kafka", 0, "kafka")
	r.Leader = strconv.Itoa(*c.BrokerID)
	return r, true
}
