package ark

import (
	"context"
	"math/rand/v2"
	"time"

	"gopherwood/internal/ark/common/wire"
)

// CheckOptions configures [Client.Check]. The zero value reads every replica and deletes nothing.
type CheckOptions struct {
	// Quick compares the namespace with the disks' chunk tables, and reads no data.
	Quick bool
	// Salvage turns orphaned chunks into files in /lost+found, and restores quarantined chunks where a file's current
	// chunks are lost or older. Salvaged data may not include the latest writes.
	Salvage bool
	// AcceptOverwritten makes the files that fail with [ErrOverwritten] readable, unless a replica is absent.
	AcceptOverwritten bool
	// DeleteOrphans deletes orphaned chunks, and the quarantined chunks of healthy files, without waiting for expiry.
	DeleteOrphans bool
	// Progress, if not nil, is called several times a second.
	Progress func(CheckSummary)
}

// PromoteOptions configures [Client.Promote]. The zero value is a dry run.
type PromoteOptions struct {
	Apply bool
}

// Report is the result of [Client.Check] or [Client.Promote]. It lists up to 100,000 files and 100,000 orphans.
type Report struct {
	CheckSummary
	Files      []FileProblem `json:"files"`
	Orphans    []Orphan      `json:"orphans"`
	Promotions []Promotion   `json:"promotions,omitempty"`
}

// CheckSummary holds the totals of a check.
type CheckSummary struct {
	Finished          time.Time `json:"finished"`
	CheckedFiles      int64     `json:"checked_files"`
	CheckedChunks     int64     `json:"checked_chunks"` // each replica counts
	CheckedBytes      int64     `json:"checked_bytes"`
	AffectedFiles     int64     `json:"affected_files"`              // with any problem
	DamagedFiles      int64     `json:"damaged_files"`               // with missing or corrupt data
	OverwrittenFiles  int64     `json:"overwritten_files,omitempty"` // changed after a restored backup
	AbsentReplicas    int64     `json:"absent_replicas"`             // chain replicas that were not serving
	RepairedChunks    int64     `json:"repaired_chunks"`
	SalvagedChunks    int64     `json:"salvaged_chunks"`
	DeletedChunks     int64     `json:"deleted_chunks"`
	OrphanedChunks    int64     `json:"orphaned_chunks"` // chunks that belong to no file
	OrphanedBytes     int64     `json:"orphaned_bytes"`
	OrphansExpire     time.Time `json:"orphans_expire,omitzero"` // when the orphans will be deleted
	QuarantinedChunks int64     `json:"quarantined_chunks"`      // chunks that a resync has displaced
}

// FileProblem describes the most severe problem of a file.
type FileProblem struct {
	Path string `json:"path"`
	// Problem is one of the following, from most to least severe:
	//   - "missing": some written data is on no serving replica.
	//   - "corrupt": some data is corrupt on every serving replica.
	//   - "unavailable": no replica is serving.
	//   - "outdated": the file may lack writes that were made in place.
	//   - "overwritten": the file was changed after the restored backup was taken.
	//   - "degraded": the file is readable, but a replica is corrupt.
	Problem string `json:"problem"`
	Offset  int64  `json:"offset"` // of the first chunk with that problem
	Chunks  int64  `json:"chunks"`
}

// Orphan describes the chunks of a file that is not in the metadata, usually because it was created after the restored
// backup was taken.
type Orphan struct {
	Inode   uint64    `json:"inode"`
	Chunks  int64     `json:"chunks"`
	Bytes   int64     `json:"bytes"`
	Written time.Time `json:"written"`
}

// Promotion describes how an unavailable chain can be returned to service.
type Promotion struct {
	Chain    uint32   `json:"chain"`
	Server   uint16   `json:"server"` // holds the newest remaining replica; 0 if none of the chain's disks is up
	Disk     int      `json:"disk"`
	WaitsFor []uint16 `json:"waits_for"` // servers whose original disks would restore the chain without data loss
	Applied  bool     `json:"applied"`
}

// Check compares all files with the disks while the file system is in use, and repairs corrupt replicas. It runs on the
// metadata leader, and blocks until it is complete or ctx is done.
func (c *Client) Check(ctx context.Context, o CheckOptions) (*Report, error) {
	q := wire.CheckRequest{Verify: !o.Quick, Salvage: o.Salvage, DeleteOrphans: o.DeleteOrphans}
	q.Accept = o.AcceptOverwritten
	return c.check(ctx, &q, o.Progress)
}

// Promote recovers chains whose up-to-date replicas are permanently lost. It reports the files that would lose data if
// each such chain resumed from its newest remaining replica. With o.Apply, it also promotes those replicas.
func (c *Client) Promote(ctx context.Context, o PromoteOptions) (*Report, error) {
	return c.check(ctx, &wire.CheckRequest{Promote: true, Apply: o.Apply}, nil)
}

func (c *Client) check(ctx context.Context, q *wire.CheckRequest, progress func(CheckSummary)) (*Report, error) {
	for q.ID = rand.Uint64(); ; {
		r := &wire.CheckReport{}
		err := c.core.Lead(ctx, wire.KindCheck, q, r)
		if err != nil {
			return nil, err
		}
		if r.Summary.AtMs != 0 {
			c.user().Redact(ctx, r.Files, func(f *wire.FileProblem) *string { return &f.Path })
			return reportOf(r), nil
		}
		if progress != nil {
			progress(summaryOf(r.Summary))
		}
	}
}

func reportOf(w *wire.CheckReport) *Report {
	r := &Report{CheckSummary: summaryOf(w.Summary), Files: []FileProblem{}, Orphans: []Orphan{}}
	for _, f := range w.Files {
		r.Files = append(r.Files, FileProblem{f.Path, f.Problem.String(), f.Offset, f.Chunks})
	}
	for _, o := range w.Orphans {
		r.Orphans = append(r.Orphans, Orphan{uint64(o.Inode), o.Chunks, o.Bytes, time.UnixMicro(o.At)})
	}
	for _, p := range w.Promotions {
		one := Promotion{Chain: p.Chain, Server: p.Source.Slot().Server(), Disk: int(p.Source.Slot().Disk()), Applied: p.Applied}
		for _, t := range p.Awaited {
			one.WaitsFor = append(one.WaitsFor, t.Slot().Server())
		}
		r.Promotions = append(r.Promotions, one)
	}
	return r
}

func summaryOf(w wire.CheckSummary) CheckSummary {
	return CheckSummary{
		Finished: timeOf(w.AtMs), CheckedFiles: w.Files, CheckedChunks: w.Chunks, CheckedBytes: w.Bytes,
		AffectedFiles: w.Affected, DamagedFiles: w.Damaged,
		AbsentReplicas: w.Unchecked, RepairedChunks: w.Repaired, SalvagedChunks: w.Salvaged, DeletedChunks: w.Deleted,
		OrphanedChunks: w.OrphanChunks, OrphanedBytes: w.OrphanBytes, OrphansExpire: timeOf(w.OrphansUntilMs),
		QuarantinedChunks: w.Quarantined, OverwrittenFiles: w.Overwritten,
	}
}
