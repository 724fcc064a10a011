package catalog

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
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
