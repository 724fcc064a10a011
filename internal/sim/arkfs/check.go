package arkfs

import (
	"errors"
	"fmt"
	"slices"

	"gopherwood/ark"
)

// check runs a full Check of a healed cluster, and returns the files that it reports as lost.
func (op *operator) check() (lost []string) {
	var r *ark.Report
	op.until("Check reaches all replicas", func() (err error) {
		if r, err = op.own.client.Check(op.ctx, ark.CheckOptions{}); err == nil && r.AbsentReplicas > 0 {
			err = fmt.Errorf("%d replicas are absent", r.AbsentReplicas)
		}
		return err
	})
	op.Trace.Printf("Check: %+v", *r)
	for _, path := range op.model.overwritten() {
		if !slices.ContainsFunc(r.Files, func(f ark.FileProblem) bool { return f.Path == path }) {
			op.Fatalf("Check does not name %s, which was overwritten after the backup", path)
		}
		op.CountSilently("check: overwritten file")
	}
	for _, f := range r.Files {
		switch f.Problem {
		case "missing", "corrupt":
			lost = append(lost, f.Path)
		case "outdated": // a promotion has passed over a new replica that had a later write
			atRisk := false
			if op.model.each(f.Path, func(f *file) { atRisk = atRisk || f.atRisk }); !atRisk {
				op.Fatalf("Check names a file that has lost no write: %+v", f)
			}
			op.Must(op.own.remove(op.ctx, f.Path), "remove an outdated file")
		case "overwritten":
			if !op.model.mayBeOverwritten(f.Path) {
				op.Fatalf("Check names a file that was not written after the backup: %+v", f)
			}
			op.verifyOverwritten(f.Path)
		default:
			op.Fatalf("Check names a file that should be healthy: %+v", f)
		}
	}
	return lost
}

// verifyOverwritten verifies that a file which has changed since a restored backup keeps its data, but can't be read.
// It then removes the file.
func (op *operator) verifyOverwritten(path string) {
	attr, err := op.probe.lookup(path)
	op.Must(err, "look up "+path)
	if !attr.Inline { // that has the version of the backup
		op.verifyReplicas(path)
		if err := op.own.readFile(op.ctx, path); !errors.Is(err, ark.ErrOverwritten) {
			op.Fatalf("Check names %s as overwritten, and a read returns %v", path, err)
		}
	}
	op.Must(op.own.remove(op.ctx, path), "remove an overwritten file")
}

// promote restarts the unavailable chains. Only the files that it lists beforehand may lose anything, and the
// orphans, which it can't list, their chunks in those chains.
func (op *operator) promote() {
	defer op.pauseClients()()
	for _, apply := range []bool{false, true} {
		r, err := op.own.client.Promote(op.ctx, ark.PromoteOptions{Apply: apply})
		op.Must(err, "promote")
		op.Trace.Printf("Promote: %+v", *r)
		for _, f := range r.Files {
			if !apply {
				op.model.each(f.Path, func(f *file) { f.mayLose(0) })
			}
		}
		for _, p := range r.Promotions {
			for _, f := range op.orphans {
				f.lostChains = append(f.lostChains, p.Chain)
			}
		}
	}
	op.Count("remedy: promotion")
}
