package feeds

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"

	"github.com/cespare/xxhash/v2"

	"gopherwood/internal/coord/discovery/catalog"
	"gopherwood/internal/platform/adminhttp"
)

const (
	// endpointsType is the type of Envoy's resources.
	endpointsType = "type.googleapis.com/envoy.config.endpoint.v3.ClusterLoadAssignment"
	// maxRequestBytes bounds what Envoy sends: its own description, and the clusters that it wants.
	maxRequestBytes = 4 << 20
	// maxClusters bounds those clusters, and maxSpellings how many of them may be one service.
	maxClusters  = 1 << 15
	maxSpellings = 4
)

// envoy answers a discovery request.
func (f *Config) envoy(w http.ResponseWriter, r *http.Request) {
	var q struct {
		VersionInfo   string   `json:"version_info"`
		ResourceNames []string `json:"resource_names"`
		TypeURL       string   `json:"type_url"`
	}
	err := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxRequestBytes)).Decode(&q)
	if err != nil || q.TypeURL != "" && q.TypeURL != endpointsType {
		http.Error(w, "not an EDS v3 request in JSON", http.StatusBadRequest)
		return
	}
	if !f.ready(w) {
		return
	}
	clusters, err := distinctClusters(q.ResourceNames)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	text, _ := json.Marshal(f.assignments(clusters))      // they hold only strings and integers
	version := strconv.FormatUint(xxhash.Sum64(text), 16) // the same on all servers
	if q.VersionInfo == version {
		w.WriteHeader(http.StatusNotModified)
		return
	}
	response := object{"version_info": version, "type_url": endpointsType, "resources": json.RawMessage(text)}
	adminhttp.WriteJSON(w, http.StatusOK, response)
}

// distinctClusters drops repeated names, and refuses a request that would multiply its reply in another way.
func distinctClusters(names []string) (clusters []string, err error) {
	listed, spellings := map[string]bool{}, map[string]int{}
	for _, name := range names {
		if listed[name] {
			continue
		}
		listed[name] = true
		service := catalog.Canonical(name)
		if spellings[service]++; service != "" && spellings[service] > maxSpellings {
			return nil, fmt.Errorf("the service %s is requested in more than %d spellings; use that one", service, maxSpellings)
		}
		if clusters = append(clusters, name); len(clusters) > maxClusters {
			return nil, fmt.Errorf("more than %d clusters are requested; request fewer at a time", maxClusters)
		}
	}
	return clusters, nil
}

// assignments are the endpoints of each cluster. Envoy takes addresses only, so host names are resolved.
func (f *Config) assignments(clusters []string) []object {
	instances := make([][]catalog.Instance, len(clusters))
	var hosts []string
	for i, name := range clusters {
		if s := catalog.Select(f.Directory, name); s != nil {
			instances[i] = s.Instances
			for j := range s.Instances {
				hosts = append(hosts, s.Instances[j].Host)
			}
		}
	}
	addrs := f.Hosts.Resolve(hosts)
	health := map[catalog.State]string{catalog.Up: "HEALTHY", catalog.Draining: "DRAINING", catalog.Down: "UNHEALTHY"}
	resources := []object{}
	for i, name := range clusters {
		endpoints := []object{}
		for j := range instances[i] {
			if in := &instances[i][j]; len(addrs[j]) > 0 && in.Port != 0 { // one address each, so that weights hold; IPv4 sorts first
				endpoints = append(endpoints, object{
					"endpoint":      object{"address": object{"socket_address": object{"address": addrs[j][0].String(), "port_value": in.Port}}},
					"health_status": health[in.State], "load_balancing_weight": max(1, in.Weight),
				})
			}
		}
		addrs = addrs[len(instances[i]):]
		resources = append(resources, object{"@type": endpointsType, "cluster_name": name, "endpoints": []object{{"lb_endpoints": endpoints}}})
	}
	return resources
}
