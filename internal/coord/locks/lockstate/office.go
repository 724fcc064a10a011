package lockstate

import (
	"fmt"
	"path"
	"strings"
)

// offices are nodes for which there is no queue: whoever makes one first has it, and the others watch it. A path
// with a slash in front is a whole one, others are the ends of paths. What stands for a * alone goes into the text,
// in place of a %s.
var offices = [...]struct{ path, what string }{
	{"/controller", "Kafka's controller"},
	{"*kafka*/controller", "Kafka's controller"},
	{"hbase*/master", "HBase's master"},
	{"/service/*/leader", "Patroni's leader of %s"},
	{"/service/*/[0-9]*/leader", "Patroni's leader of %s, a Citus group"},
	{"hadoop-ha/*/ActiveStandbyElectorLock", "HDFS's active NameNode of %s"},
	{"yarn-leader-election/*/ActiveStandbyElectorLock", "YARN's active ResourceManager of %s"},
	{"*/ActiveStandbyElectorLock", "Hadoop's active server of %s"},
	{"overseer_elect/leader", "Solr's overseer"},
	{"collections/*/leaders/*/leader", "Solr's leader of %s, %s"},
	{"*/CONTROLLER/LEADER", "Helix's controller of %s"},
	{"loadbalance/leader", "Pulsar's load manager leader"},
	{"*/leader/election/instance", "ElasticJob's leader of %s"},
	{"otter/canal/destinations/*/running", "Canal's server of %s"},
	{"otter/canal/destinations/*/*/running", "Canal's client of %s, %s"},
}

// Office says that a single ephemeral node stands for an office, by its whole path; what is for people: "Kafka's
// controller". Like IsPlace it is for every write of a server, and most paths are told by their last names.
func Office(path string) (what string, ok bool) {
	if !endsOffice(path[strings.LastIndexByte(path, '/')+1:]) {
		return "", false
	}
	for i := range offices {
		if what, ok = fill(offices[i].what, offices[i].path, path); ok {
			return what, true
		}
	}
	return "", false
}

// endsOffice says whether a path of offices has this last name.
func endsOffice(name string) bool {
	switch name {
	case "controller", "master", "leader", "ActiveStandbyElectorLock", "LEADER", "instance", "running":
		return true
	}
	return false
}

// fill compares a path with a pattern, name by name, and puts names into the text.
func fill(what, pattern, whole string) (string, bool) {
	want, have := strings.Split(pattern, "/"), strings.Split(whole, "/")
	more := len(have) - len(want)
	if more < 0 || more > 0 && want[0] == "" {
		return "", false
	}
	var names []any
	for i, w := range want {
		name := have[more+i]
		if ok, _ := path.Match(w, name); !ok || name == "" && w != "" {
			return "", false
		}
		if w == "*" {
			names = append(names, name)
		}
	}
	return fmt.Sprintf(what, names...), true
}
