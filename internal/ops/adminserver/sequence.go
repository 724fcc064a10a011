package adminserver

import (
	"encoding/json"
	"net/http"

	"github.com/prometheus/client_golang/prometheus"

	"gopherwood/internal/server"
	"gopherwood/internal/state/tree"
)

// SequencesPath is where the admin port lists the highest sequence counters, as a JSON array of tree.Sequence.
const SequencesPath = "/sequences"

// SequencesOf returns a server's highest sequence counter, followed by any others that are high.
func SequencesOf(o *Operator) []tree.Sequence { return sequenceReport{o.srv}.list() }

// sequenceReport publishes a server's highest sequence counters. It is separate from the samples of mntr, whose names
// can't hold a path.
type sequenceReport struct{ srv *server.Server }

// list is the highest counter, followed by any others that are high.
func (r sequenceReport) list() (all []tree.Sequence) {
	r.srv.Read(func(t *tree.Tree) { all = tree.SequencesOf(t).Highest(server.MaxReportedSequences) })
	for len(all) > 1 && !all[len(all)-1].IsHigh() {
		all = all[:len(all)-1]
	}
	return all
}

// samples is the highest counter without its path.
func (r sequenceReport) samples() []sample {
	var used int64
	if all := r.list(); len(all) > 0 {
		used = all[0].Used
	}
	return []sample{sequenceSample(used)}
}

func sequenceSample(used int64) sample {
	return sample{"sequence_counter_max", used, gauge, "Highest sequence counter of any znode. At 2147483648 sequential creates fail."}
}

// ServeHTTP implements http.Handler.
func (r sequenceReport) ServeHTTP(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(r.list()) // the client may have gone
}

// collect sends the counters with their paths to Prometheus.
func (r sequenceReport) collect(ch chan<- prometheus.Metric) {
	desc := prometheus.NewDesc("sequence_counter", "The highest sequence counters, by parent znode.", []string{"path"}, nil)
	seen := make(map[string]bool)
	for _, seq := range r.list() {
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
