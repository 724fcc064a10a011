package console

import (
	"gopherwood/internal/server"
	"gopherwood/internal/state/tree"
)

// visibleSequences are the highest sequence counters, without the paths that the visitor may not see.
func visibleSequences(srv *server.Server, v *visit) (all []tree.Sequence) {
	srv.Read(func(t *tree.Tree) {
		if !tree.SequencesOf(t).AnyHigh() {
			return
		}
		all = tree.SequencesOf(t).Highest(server.MaxReportedSequences)
		for i := range all {
			if !v.allowed || !v.sees(t, all[i].Path) {
				all[i].Path = ""
			}
		}
	})
	return all
}
