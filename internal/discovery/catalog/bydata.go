package catalog

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/url"
	"slices"
	"strings"
)

// fields is what the records in JSON have, all in one: each writer has some of them.
type fields struct {
	// Curator's ServiceInstance, which Spring Cloud and Dubbo 3 write, too
	ID          string
	Address     string
	Port        *int
	SSLPort     *int
	ServiceType string
	Enabled     *bool
	Payload     json.RawMessage
	Labels      []string // of "gopherwood register"; Curator's readers pass over it

	// serversets of Finagle and Aurora
	ServiceEndpoint     *endpoint
	AdditionalEndpoints map[string]endpoint
	Status              string
	Shard               *int

	// nerve, and Kafka's brokers
	Host      *string
	Name      string
	Weight    int
	Endpoints []string
	Rack      string

	// Patroni's members
	ConnURL string `json:"conn_url"`
	APIURL  string `json:"api_url"`
	State   string
	Role    string
	Tags    map[string]any
}

type endpoint struct {
	Host string
	Port int
}

// byData reads a node by its data, which has to be JSON.
func byData(n *node) (r Record, ok bool) {
	data := bytes.TrimSpace(n.data)
	if len(n.above) == 0 && !bytes.HasPrefix(data, []byte("[")) || len(data) == 0 || data[0] != '{' && data[0] != '[' {
		return r, false
	}
	skip := 0
	if above := n.parent(1); len(n.above) > 1 && (above == "members" || above == "services") { // Patroni's, and nerve's
		skip = 1
	}
	r = Record{Service: n.service(skip, ""), Format: "json"}
	if len(data) > MaxRecordBytes {
		r.Problem = fmt.Sprintf("it has more than %d bytes, which no record has", MaxRecordBytes)
		return r, true
	}
	if data[0] == '[' {
		return seed(n, data)
	}
	var f fields
	if err := json.Unmarshal(data, &f); err != nil {
		r.Problem = "it is no JSON that a registry writes: " + err.Error()
		return r, true
	}
	switch {
	case f.ServiceEndpoint != nil:
		return f.serverset(r, n), true
	case f.ConnURL != "":
		return f.patroni(r, n), true
	case f.Endpoints != nil && n.parent(1) == "ids":
		r.Service = n.service(2, "kafka")
		return f.kafka(r, n), true
	case f.Address != "" || f.ServiceType != "":
		return f.curator(r, n), true
	case f.Host != nil:
		return f.nerve(r, n), true
	}
	return Record{}, false // somebody's settings
}

// seed is a list of all instances in one node, called by the service (APISIX's seed).
func seed(n *node, data []byte) (r Record, ok bool) {
	var all []endpoint
	r = Record{Service: name(append(slices.Clone(n.above), n.base)), Format: "list"}
	if json.Unmarshal(data, &all) != nil || len(all) == 0 || all[0].Host == "" {
		return Record{}, false // a list of something else
	}
	var instances []Instance
	for _, e := range all {
		i := Instance{Host: e.Host, Port: small(e.Port)}
		i.ID = i.Endpoint()
		instances = append(instances, i)
	}
	return r.with(instances...), true
}

func (f *fields) curator(r Record, n *node) Record {
	r.Format = "curator"
	i := Instance{ID: f.ID, Host: f.Address}
	if i.ID == "" {
		i.ID = n.base
	}
	switch {
	case f.SSLPort != nil && *f.SSLPort > 0:
		i.Port, i.Secure = small(*f.SSLPort), true
		if f.Port != nil && *f.Port > 0 {
			i.Ports = map[string]uint16{"http": small(*f.Port)}
		}
	case f.Port != nil:
		i.Port = small(*f.Port)
	}
	if f.Enabled != nil && !*f.Enabled {
		i.State = Draining
	}
	for _, l := range f.Labels {
		i.tag(l)
	}
	var payload struct{ Metadata map[string]string }
	if json.Unmarshal(f.Payload, &payload) == nil { // of Spring Cloud or Dubbo; others have their own
		for key, value := range payload.Metadata { // into a map
			i.meta(key, value)
		}
		i.tag(payload.Metadata["version"])
		i.tag(payload.Metadata["zone"])
		for t := range strings.SplitSeq(payload.Metadata["tags"], ",") {
			i.tag(t)
		}
		switch payload.Metadata["instance_status"] {
		case "", "UP":
		case "OUT_OF_SERVICE":
			i.State = Draining
		default:
			i.State = Down
		}
	}
	return r.with(i)
}

func (f *fields) serverset(r Record, n *node) Record {
	r.Format = "serverset"
	i := Instance{ID: n.base, Host: f.ServiceEndpoint.Host, Port: small(f.ServiceEndpoint.Port)}
	for port, e := range f.AdditionalEndpoints { // into a map
		if i.Ports == nil {
			i.Ports = make(map[string]uint16)
		}
		i.Ports[Label(port)] = small(e.Port)
	}
	if f.Shard != nil {
		i.meta("shard", fmt.Sprint(*f.Shard))
	}
	switch f.Status {
	case "ALIVE", "":
	case "STOPPING":
		i.State = Draining
	default:
		i.State = Down
	}
	return r.with(i)
}

func (f *fields) nerve(r Record, n *node) Record {
	r.Format = "nerve"
	i := Instance{ID: f.Name, Host: *f.Host, Weight: small(f.Weight)}
	if i.ID == "" {
		i.ID = n.base
	}
	if f.Port != nil {
		i.Port = small(*f.Port)
	}
	return r.with(i)
}

// patroni is /service/SCOPE/members/NAME. Who leads is said by the node leader, at once; role follows some seconds later.
func (f *fields) patroni(r Record, n *node) Record {
	r.Format = "patroni"
	u, err := url.Parse(f.ConnURL)
	if err != nil {
		r.Problem = "its conn_url is no URL"
		return r
	}
	host, port := hostPort(u.Host)
	i := Instance{ID: n.base, Host: host, Port: port}
	i.meta("role", f.Role)
	i.meta("state", f.State)
	i.meta("api_url", f.APIURL)
	if f.State != "running" && f.State != "streaming" {
		i.State = Down
	}
	i.quiet = f.Tags["noloadbalance"] == true
	return r.with(i)
}

// kafka is /brokers/ids/N. Without a listener PLAINTEXT host is null.
func (f *fields) kafka(r Record, n *node) Record {
	r.Format = "kafka"
	i := Instance{ID: n.base}
	i.tag(f.Rack)
	i.meta("rack", f.Rack)
	i.Ports = make(map[string]uint16)
	for _, text := range f.Endpoints {
		listener, addr, _ := strings.Cut(text, "://")
		host, port := hostPort(addr)
		if i.Host == "" {
			i.Host, i.Port = host, port
		}
		i.Ports[Label(listener)] = port
	}
	if f.Host != nil && *f.Host != "" && f.Port != nil && *f.Port > 0 {
		i.Host, i.Port = *f.Host, small(*f.Port)
	}
	return r.with(i)
}
