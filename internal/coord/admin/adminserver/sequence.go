package adminserver

import (
	"github.com/prometheus/client_golang/prometheus"

	"gopherwood/internal/coord/admin/access"
	"gopherwood/internal/coord/server"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/zk"
)

// SequencesPath is where the admin port lists the highest sequence counters, as a JSON array of tree.Sequence.
const SequencesPath = "/sequences"

// SequencesOf returns a server's highest sequence counter, followed by any others that are high.
func SequencesOf(o *Operator, shown access.Paths) (all []tree.Sequence) {
	o.srv.Read(func(t *tree.Tree) {
		all = tree.SequencesOf(t).Highest(server.MaxReportedSequences)
		for i := range all {
			all[i].Path = shown.Mask(t, all[i].Path)
		}
	})
	for len(all) > 1 && !all[len(all)-1].IsHigh() {
		all = all[:len(all)-1]
	}
	return all
}

// highestSequence is the highest counter without its path, which the names of mntr can't hold.
func (o *Operator) highestSequence() int64 {
	if all := SequencesOf(o, access.Paths{}); len(all) > 0 {
		return all[0].Used
	}
	return 0
}

func sequenceSample(used int64) sample {
	return sample{"sequence_counter_max", used, gauge, "Highest sequence counter of any znode. At 2147483648 sequential creates fail."}
}

// collectSequences sends the counters to Prometheus, with as much of their paths as anybody could list.
func (o *Operator) collectSequences(ch chan<- prometheus.Metric) {
	anybody := &access.Caller{IDs: []zk.ID{zk.WorldAnyone}}
	desc := prometheus.NewDesc("sequence_counter", "The highest sequence counters, by parent znode.", []string{"path"}, nil)
	seen := make(map[string]bool)
	for _, seq := range SequencesOf(o, access.ClientPaths(anybody, o.Gate.Policy())) {
		path := seq.Path
		if len(path) > maxPathLabelBytes {
			path = path[:maxPathLabelBytes] + "…"
		}
		if path = label(path); !seen[path] { // truncated paths may collide, and a duplicate fails the whole scrape
			seen[path] = true
			ch <- prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, float64(seq.Used), path)
		}
	}
}
