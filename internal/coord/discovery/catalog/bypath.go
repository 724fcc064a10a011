package catalog

import (
	"net/netip"
	"net/url"
	"strconv"
	"strings"

	"gopherwood/internal/coord/locks/locknode"
)

// What a node's path says.

const dubboDefaultWeight = 100

// dubboProvider is /dubbo/INTERFACE/providers/URL, all escaped. Its data means nothing.
func dubboProvider(n *node) (r Record, ok bool) {
	if n.parent(1) != "providers" || !strings.Contains(n.base, "%3A%2F%2F") {
		return r, false
	}
	r = n.record("dubbo", 1, "")
	iface, err := url.QueryUnescape(n.parent(2))
	if err != nil {
		iface = n.parent(2)
	}
	r.Service = name([]string{iface})
	text, err := url.QueryUnescape(n.base)
	u, bad := url.Parse(text)
	if err != nil || bad != nil {
		r.Problem = "its name is not a URL"
		return r, true
	}
	host, port := hostPort(u.Host)
	i := Instance{ID: u.Host, Host: host, Port: port}
	q := u.Query()
	for _, key := range []string{"version", "group"} {
		i.tag(q.Get(key))
		i.meta(key, q.Get(key))
	}
	i.meta("protocol", u.Scheme)
	i.meta("methods", q.Get("methods"))
	weight, err := strconv.Atoi(q.Get("weight"))
	if err != nil {
		weight = dubboDefaultWeight
	}
	i.weigh(weight)
	if q.Get("enabled") == "false" || q.Get("disabled") == "true" {
		i.State = Draining
	}
	return r.with(i), true
}

// solrNode is /live_nodes/HOST:PORT_CONTEXT.
func solrNode(n *node) (r Record, ok bool) {
	if n.parent(1) != "live_nodes" {
		return r, false
	}
	colon := strings.LastIndexByte(n.base, ':') + 1 // a host name may have underscores, too
	number, context, _ := strings.Cut(n.base[colon:], "_")
	host, port := hostPort(n.base[:colon] + number)
	i := Instance{ID: n.base, Host: host, Port: port}
	if context, err := url.QueryUnescape(context); err == nil {
		i.meta("context", context)
	}
	return n.record("solr", 1, "solr").with(i), true
}

// hbaseServer is /hbase/rs/HOST,PORT,STARTCODE, and the same below backup-masters.
func hbaseServer(n *node) (r Record, ok bool) {
	role := map[string]string{"rs": "regionserver", "backup-masters": "backup-master"}[n.parent(1)]
	parts := strings.Split(n.base, ",")
	if role == "" || len(parts) != 3 {
		return r, false
	}
	port, err := strconv.ParseUint(parts[1], 10, 16)
	if err != nil {
		return r, false
	}
	i := Instance{ID: n.base, Host: parts[0], Port: uint16(port)}
	i.tag(role)
	return n.record("hbase", 1, "hbase").with(i), true
}

// election is a node that waits in line for an office, or a lock, and says in its data where it is.
func election(n *node) (r Record, ok bool) {
	w, ok := locknode.Parse(n.base)
	if !ok {
		return r, false
	}
	host, port := hostPort(strings.TrimSpace(string(head(n.data))))
	if host == "" {
		return r, false
	}
	return n.record("election", 0, Label(n.parent(1))).with(Instance{ID: n.base, Host: host, Port: port, order: int64(w.Seq) + 1<<32}), true
}

// with adds an instance, unless its address is none.
func (r Record) with(all ...Instance) Record {
	for i := range all {
		if in := &all[i]; !isHost(in.Host) {
			r.Problem = "its address is missing or invalid"
			return r
		}
	}
	if len(all) > maxInstances {
		r.Problem = "it lists more than " + strconv.Itoa(maxInstances) + " instances"
		return r
	}
	r.Instances = all
	return r
}

// isHost says whether text is an address, or may be a host name.
func isHost(text string) bool {
	if a, err := netip.ParseAddr(text); err == nil {
		return a.Zone() == "" // else nobody else reaches it
	}
	if text == "" || len(text) > maxNameBytes {
		return false
	}
	for l := range strings.SplitSeq(strings.TrimSuffix(text, "."), ".") {
		if l == "" || len(l) > maxLabelBytes || strings.Trim(strings.ToLower(l), "abcdefghijklmnopqrstuvwxyz0123456789-_") != "" {
			return false
		}
	}
	return true
}

// hostPort splits "host:port", with or without brackets around an IPv6 address; the port may be missing.
func hostPort(text string) (host string, port uint16) {
	if a, err := netip.ParseAddrPort(text); err == nil {
		return a.Addr().Unmap().String(), a.Port()
	}
	if a, err := netip.ParseAddr(text); err == nil {
		return a.String(), 0
	}
	host, number, hasPort := strings.Cut(text, ":")
	p, err := strconv.ParseUint(number, 10, 16)
	if hasPort && err != nil || !isHost(host) {
		return "", 0
	}
	return host, uint16(p)
}

// small is a port; 0 for what is none.
func small(n int) uint16 {
	if n < 0 || n > 0xffff {
		return 0
	}
	return uint16(n)
}

// head is as much of a node's data as is looked at.
func head(data []byte) []byte { return data[:min(len(data), MaxRecordBytes)] }
