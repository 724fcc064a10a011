package arkfs

import (
	"bytes"
	"errors"
	"runtime"
	"slices"
	"sync"

	"gopherwood/internal/ark/metadata/namespace"
)

// settle heals the cluster, verifies all files, and removes those that the action has destroyed.
func (op *operator) settle() {
	defer op.heal()()
	op.Trace.Printf("verify")
	op.verifyVoters()
	lost := op.check()
	intact := slices.DeleteFunc(op.model.allPaths(), func(path string) bool { return slices.Contains(lost, path) })
	inParallel(op.world, lost, op.verifyLost)
	op.verifyCorruptNotCounted(lost)
	for _, path := range lost {
		op.Must(op.own.remove(op.ctx, path), "remove a lost file")
	}
	op.awaitWhole()
	inParallel(op.world, intact, func(path string) {
		if op.verifyReplicas(path) {
			op.Must(op.own.readFile(op.ctx, path), "a file that Check does not name is unreadable")
			op.model.each(path, func(f *file) { f.atRisk = false })
		}
	})
	inParallel(op.world, op.orphans, op.verifyQuarantined)
	op.verifyUnrouted()
	op.Must(op.own.readFile(op.ctx, op.writeNewFile().path), "read a new file")
	op.auditor.reset(op.verifyPlacement(), op.model.certain("/op/"), op.factor())
}

// verifyLost verifies a file that Check reports as lost.
func (op *operator) verifyLost(path string) {
	err := op.own.readFile(op.ctx, path)
	if err == nil {
		op.Fatalf("Check names %s, which is readable", path)
	}
	atRisk := false
	op.model.each(path, func(f *file) { atRisk = atRisk || f.atRisk })
	if !atRisk {
		op.Fatalf("data loss that the faults do not explain: %v", err)
	}
	op.CountSilently("check: lost file")
}

// verifyReplicas verifies that every replica of a file has the right bytes, and reports whether the file exists.
func (op *operator) verifyReplicas(path string) (exists bool) {
	judge := op.model.beginRead(path)
	attr, err := op.probe.lookup(path)
	if errors.Is(err, namespace.NotFound) {
		op.Must(judge(observation{absent: true}), "wrong lookup of "+path)
		return false
	}
	op.Must(err, "look up "+path)
	all := op.replicasOf(attr, int(attr.Length))
	var head chunkReplica
	for i, r := range all {
		if i == 0 || r.off != head.off {
			head = r
		}
		err := judge(observation{length: int(attr.Length), off: r.off, data: r.data})
		switch {
		case r.corrupt:
			err = errors.New("it is corrupt")
		case err == nil && !bytes.Equal(r.data, head.data):
			err = errors.New("it differs from the head's")
		}
		if err != nil {
			op.Fatalf("a bad replica is counted: %s, %v: %v", path, r, err)
		}
		op.CountSilently("check: chunk replica")
	}
	return true
}

// verifyCorruptNotCounted verifies that a chain is not reported whole while a replica knows that it is corrupt.
func (op *operator) verifyCorruptNotCounted(paths []string) {
	if len(op.corruptChains(paths)) == 0 {
		return
	}
	op.Wait(reportWithin)
	s, err := op.own.client.Status(op.ctx)
	op.Must(err, "get the status")
	if n := len(op.corruptChains(paths)); s.Chains.Whole > s.Chains.All-n {
		op.Fatalf("a bad replica is counted: %d chains have corrupt chunks, and the status is %+v", n, s.Chains)
	}
	op.CountSilently("check: corrupt chain")
}

func (op *operator) corruptChains(paths []string) map[uint32]bool {
	chains := map[uint32]bool{}
	for _, path := range paths {
		attr, err := op.probe.lookup(path)
		op.Must(err, "look up "+path)
		for _, r := range op.replicasOf(attr, int(attr.Length)) {
			if r.corrupt {
				chains[r.target.Chain()] = true
			}
		}
	}
	return chains
}

// inParallel saves virtual time, and with it the cost of idle servers.
func inParallel[T any](w *world, all []T, verify func(T)) {
	var tasks sync.WaitGroup
	for _, one := range all {
		tasks.Go(func() { verify(one) })
	}
	tasks.Wait()
	if w.Trace.Failure() != "" {
		runtime.Goexit()
	}
}
