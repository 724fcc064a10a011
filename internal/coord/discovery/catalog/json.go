package catalog

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// markers are the keys that tell the JSON formats apart. Each format has a decoder of its own, because one key has different
// types in different formats.
type markers struct {
	ServiceEndpoint json.RawMessage
	ConnURL         json.RawMessage `json:"conn_url"`
	Endpoints       json.RawMessage
	JMXPort         json.RawMessage `json:"jmx_port"`
	Address         json.RawMessage
	ServiceType     json.RawMessage
	Host            json.RawMessage
}

func present(value json.RawMessage) bool {
	return len(value) > 0 && string(value) != "null" && string(value) != `""`
}

// byData reads a node whose data is JSON.
func byData(n *node) (r Record, ok bool) {
	data := bytes.TrimSpace(n.data)
	if len(n.above) == 0 && !bytes.HasPrefix(data, []byte("[")) || len(data) == 0 || data[0] != '{' && data[0] != '[' {
		return r, false
	}
	skip := 0
	if above := n.parent(1); len(n.above) > 1 && (above == "members" || above == "services") { // Patroni's, and nerve's
		skip = 1
	}
	r = n.record("json", skip, "")
	if len(data) > MaxRecordBytes {
		r.Problem = fmt.Sprintf("it exceeds the record size limit of %d bytes", MaxRecordBytes)
		return r, true
	}
	if data[0] == '[' {
		return seed(n, data)
	}
	var m markers
	if err := json.Unmarshal(data, &m); err != nil {
		r.Problem = "it is not valid JSON: " + err.Error()
		return r, true
	}
	switch {
	case present(m.ServiceEndpoint):
		return decode(r, "serverset", n, (*serverset).instance), true
	case present(m.ConnURL):
		return decode(r, "patroni", n, (*patroniMember).instance), true
	case n.parent(1) == "ids" && (present(m.Endpoints) || present(m.JMXPort)):
		return decode(n.record("", 2, "kafka"), "kafka", n, (*kafkaBroker).instance), true
	case present(m.Address) || present(m.ServiceType):
		return decode(r, "curator", n, (*curatorInstance).instance), true
	case present(m.Host):
		return decode(r, "nerve", n, (*nerve).instance), true
	}
	return Record{}, false // an application's settings
}

// decode reads a node's data as the format T.
func decode[T any](r Record, format string, n *node, instance func(record *T, base string) Instance) Record {
	r.Format = format
	var record T
	if err := json.Unmarshal(n.data, &record); err != nil {
		r.Problem = "it is not a valid " + format + " record: " + err.Error()
		return r
	}
	return r.with(instance(&record, n.base))
}

type endpoint struct {
	Host string
	Port int
}

// seed reads a list of all instances in one node, which has the service's name (APISIX's seed).
func seed(n *node, data []byte) (r Record, ok bool) {
	var all []struct {
		endpoint
		Weight *int
	}
	r = Record{Service: name(append(slices.Clone(n.above), n.base)), Format: "list", source: n.path}
	if json.Unmarshal(data, &all) != nil || len(all) == 0 || all[0].Host == "" {
		return Record{}, false // a list of something else
	}
	var instances []Instance
	for _, e := range all {
		i := Instance{Host: e.Host, Port: small(e.Port)}
		i.ID = i.Endpoint()
		if e.Weight != nil {
			i.weigh(*e.Weight)
		}
		instances = append(instances, i)
	}
	return r.with(instances...), true
}

// text is a JSON scalar as a string; "" for anything else.
func text(value any) string {
	switch value.(type) {
	case string, bool, float64:
		return fmt.Sprint(value)
	}
	return ""
}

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

// nerve is a record of Airbnb's nerve. It copies values from its configuration, so numbers may be quoted.
type nerve struct {
	Host   string
	Port   json.Number
	Name   string
	Weight json.Number
	Labels any // an object
}

func (v *nerve) instance(base string) Instance {
	port, _ := v.Port.Int64() // 0: none
	i := Instance{ID: cmp.Or(v.Name, base), Host: v.Host, Port: small(int(port))}
	if weight, err := v.Weight.Int64(); err == nil {
		i.weigh(int(weight))
	}
	labels, _ := v.Labels.(map[string]any) // nil: none
	for _, key := range slices.Sorted(maps.Keys(labels)) {
		i.meta(key, text(labels[key]))
		i.tag(text(labels[key]))
	}
	return i
}
