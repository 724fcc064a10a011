package adminserver

import (
	"net/http"

	"github.com/prometheus/client_golang/prometheus"

	"gopherwood/internal/coord/admin/access"
	"gopherwood/internal/coord/server"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/zk"
)

// SequencesPath is where the admin port lists the highest sequence counters, as a JSON array of tree.Sequence.
const SequencesPath = "/sequences"

// SequencesOf returns a server's highest sequence counter, followed by any others that are high.
func SequencesOf(o *Operator, shown access.Paths) []tree.Sequence {
	return sequenceReport{o.srv}.list(shown)
}

// sequenceReport publishes a server's highest sequence counters. It is separate from the samples of mntr, whose names
// can't hold a path.
type sequenceReport struct{ srv *server.Server }

// list is the highest counter, followed by any others that are high.
func (r sequenceReport) list(shown access.Paths) (all []tree.Sequence) {
	r.srv.Read(func(t *tree.Tree) {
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

// samples is the highest counter without its path.
func (r sequenceReport) samples() []sample {
	var used int64
	if all := r.list(access.Paths{}); len(all) > 0 {
		used = all[0].Used
	}
	return []sample{sequenceSample(used)}
}

func sequenceSample(used int64) sample {
	return sample{"sequence_counter_max", used, gauge, "Highest sequence counter of any znode. At 2147483648 sequential creates fail."}
}

func sequencesHandler(o *Operator) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		answerJSON(w, http.StatusOK, SequencesOf(o, o.Gate.Paths(r)))
	}
}

// collect sends the counters to Prometheus, with as much of their paths as anybody could list.
func (r sequenceReport) collect(ch chan<- prometheus.Metric, p *access.Policy) {
	anybody := &access.Caller{IDs: []zk.ID{zk.WorldAnyone}}
	desc := prometheus.NewDesc("sequence_counter", "The highest sequence counters, by parent znode.", []string{"path"}, nil)
	seen := make(map[string]bool)
	for _, seq := range r.list(access.ClientPaths(anybody, p)) {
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
