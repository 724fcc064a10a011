// Package feeds gives the services of a directory to balancers and monitors over HTTP, each in the form that it reads:
//
//	GET  /names                    all services; ?service=billing: one, with its instances; ?index=N&wait=30s: when there is news
//	GET  /names/prometheus         Prometheus, http_sd_configs
//	GET  /names/traefik            Traefik, the provider http
//	POST /v3/discovery:endpoints   Envoy, EDS over REST
//
// ?service=a,b and ?tag=v2 choose. What was there stays valid until the next answer; nobody here knows who reads.
package feeds

import (
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"gopherwood/internal/coord/discovery"
	"gopherwood/internal/coord/discovery/catalog"
	"gopherwood/internal/coord/discovery/hosts"
	"gopherwood/internal/platform/adminhttp"
)

// maxWait is how long a question for news may wait; the admin port gives up after twice that.
const maxWait = time.Minute

// Config is what the feeds need.
type Config struct {
	Directory *discovery.Directory
	Hosts     *hosts.Cache // resolves instances' host names
	Stale     func() bool  // whether this server has been cut off from the quorum for too long
}

// Handler answers.
func Handler(f Config) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /names", f.names)
	mux.HandleFunc("GET /names/prometheus", f.prometheus)
	mux.HandleFunc("GET /names/traefik", f.traefik)
	mux.HandleFunc("POST /v3/discovery:endpoints", f.envoy)
	return mux
}

// ready says whether the services are known and current. An empty list would take everything away from whoever reads it.
func (f *Config) ready(w http.ResponseWriter) bool {
	if !f.Directory.Loaded() {
		http.Error(w, "the service catalog is still loading; retry in a moment", http.StatusServiceUnavailable)
		return false
	}
	if f.Stale() {
		http.Error(w, "this server has lost contact with the quorum, and its services may be stale (--names-max-stale); query another server", http.StatusServiceUnavailable)
		return false
	}
	return true
}

// Summary is a service in the list of all.
type Summary struct {
	Name     string   `json:"name"`
	Up       int      `json:"up"`
	All      int      `json:"all"`
	Formats  []string `json:"formats"`
	Problems int      `json:"problems,omitempty"`
}

// List is all services.
type List struct {
	Index    uint64    `json:"index"`
	Services []Summary `json:"services"`
}

// One is one service.
type One struct {
	Index uint64 `json:"index"`
	*catalog.Service
}

func (f *Config) names(w http.ResponseWriter, r *http.Request) {
	if !f.ready(w) || !f.wait(w, r) || !f.ready(w) {
		return
	}
	if name := r.URL.Query().Get("service"); name != "" {
		index, _ := f.Directory.Next() // before: news that come meanwhile are told again
		s := catalog.Select(f.Directory, name)
		if s == nil {
			http.Error(w, "no such service", http.StatusNotFound)
			return
		}
		adminhttp.WriteJSON(w, http.StatusOK, One{index, s})
		return
	}
	all, index := f.Directory.Names()
	l := List{Index: index, Services: []Summary{}}
	for _, name := range all {
		if s := f.Directory.Service(name); s != nil {
			l.Services = append(l.Services, Summary{s.Name, s.Up(), len(s.Instances), s.Formats, len(s.Problems)})
		}
	}
	adminhttp.WriteJSON(w, http.StatusOK, l)
}

// wait waits for news, if somebody asks for that. false: it has answered.
func (f *Config) wait(w http.ResponseWriter, r *http.Request) bool {
	q := r.URL.Query()
	if q.Get("index") == "" {
		return true
	}
	seen, err := strconv.ParseUint(q.Get("index"), 10, 64)
	patience := maxWait
	if text := q.Get("wait"); text != "" && err == nil {
		patience, err = time.ParseDuration(text)
	}
	if err != nil || patience < 0 {
		http.Error(w, "index must be a number from an earlier response, and wait a duration such as 30s", http.StatusBadRequest)
		return false
	}
	if index, news := f.Directory.Next(); index == seen { // a smaller one is that of another server
		select {
		case <-news:
		case <-time.After(min(patience, maxWait)):
		case <-r.Context().Done():
			return false
		}
	}
	return true
}

// chosen are the services that a request is about.
func (f *Config) chosen(r *http.Request) []*catalog.Service {
	all, _ := f.Directory.Names()
	if text := r.URL.Query().Get("service"); text != "" {
		all = strings.Split(text, ",")
	}
	var services []*catalog.Service
	listed := map[string]bool{}
	for _, name := range all {
		if s := catalog.Select(f.Directory, strings.TrimSpace(name)); s != nil && !listed[s.Name] {
			listed[s.Name] = true
			services = append(services, s)
		}
	}
	return services
}

// chosenOf are the instances of a service that a request is about.
func chosenOf(r *http.Request, s *catalog.Service) []catalog.Instance {
	tag := r.URL.Query().Get("tag")
	if tag == "" {
		return s.Instances
	}
	label := catalog.Label(tag)
	return slices.DeleteFunc(slices.Clone(s.Instances), func(i catalog.Instance) bool { return !i.HasTag(label) })
}

// target is one of Prometheus's.
type target struct {
	Targets []string          `json:"targets"`
	Labels  map[string]string `json:"labels"`
}

// prometheus lists everything that has a port: whoever watches wants to see what is down, too.
func (f *Config) prometheus(w http.ResponseWriter, r *http.Request) {
	if !f.ready(w) {
		return
	}
	targets := []target{}
	for _, s := range f.chosen(r) {
		for _, in := range chosenOf(r, s) {
			if in.Port == 0 {
				continue
			}
			labels := map[string]string{"service": s.Name, "__meta_gopherwood_id": in.ID, "__meta_gopherwood_state": in.State.String()}
			if len(in.Tags) > 0 {
				labels["__meta_gopherwood_tags"] = "," + strings.Join(in.Tags, ",") + ","
			}
			if in.Secure {
				labels["__scheme__"] = "https"
			}
			for key, value := range in.Meta { // into a map
				labels["__meta_gopherwood_meta_"+strings.ReplaceAll(catalog.Label(key), "-", "_")] = value
			}
			targets = append(targets, target{[]string{in.Endpoint()}, labels})
		}
	}
	adminhttp.WriteJSON(w, http.StatusOK, targets)
}

type object = map[string]any

// traefik is the part of a dynamic configuration that has services; routers are people's business.
func (f *Config) traefik(w http.ResponseWriter, r *http.Request) {
	if !f.ready(w) {
		return
	}
	services := object{}
	for _, s := range f.chosen(r) {
		var servers []object
		for _, in := range chosenOf(r, s) {
			if in.State != catalog.Up || in.Port == 0 {
				continue
			}
			scheme := "http://"
			if in.Secure {
				scheme = "https://"
			}
			server := object{"url": scheme + in.Endpoint()}
			if in.Weight > 0 {
				server["weight"] = in.Weight
			}
			servers = append(servers, server)
		}
		if len(servers) > 0 {
			services[strings.ReplaceAll(s.Name, ".", "_")] = object{"loadBalancer": object{"servers": servers}}
		}
	}
	if len(services) == 0 {
		adminhttp.WriteJSON(w, http.StatusOK, object{})
		return
	}
	adminhttp.WriteJSON(w, http.StatusOK, object{"http": object{"services": services}})
}
