package chunkstore

import (
	"gopherwood/internal/platform/buffer"
	"gopherwood/internal/platform/vfs"
)

// MaxBatch is the most reads of one [Disk.ReadBatch].
const MaxBatch = vfs.BatchReads

// Read is one read of a batch. Its range is within the chunk, and not empty.
type Read struct {
	Chunk  *Chunk
	Offset int64
	Bytes  int

	Sum  uint32 // of the data
	Lost bool   // they are corrupt; see ErrLost
}

// plannedRead is a Read with its part of the batch's buffer.
type plannedRead struct {
	span
	direct  bool // it reads from the block; otherwise it is left to Chunk.Read
	pages   []byte
	patches patches
}

// ReadBatch does up to MaxBatch reads of this disk's chunks, with one system call for each file. It returns the
// concatenated data of those that are not lost, in memory from buffer.Borrow.
func (d *Disk) ReadBatch(reads []Read) []byte {
	plan, size := make([]plannedRead, len(reads)), 0
	for i, r := range reads {
		p, c := &plan[i], r.Chunk
		if p.direct = c.item.Place != 0 && d.images.smallOf(c.item) == nil; p.direct {
			p.span = c.pagesOf(r.Offset, r.Bytes)
		} else {
			p.to = int64(r.Bytes)
		}
		size += p.bytes()
	}
	all := buffer.Borrow(size)
	for i, rest := 0, all; i < len(plan); i++ {
		plan[i].pages, rest = rest[:plan[i].bytes()], rest[plan[i].bytes():]
	}
	reusable := d.fetch(reads, plan)
	data := all[:0]
	for i := range reads {
		data = plan[i].appendTo(data, &reads[i])
	}
	if reusable && len(data) >= size/2 {
		return data
	}
	if reusable { // otherwise the kernel may still use it
		defer buffer.Put(all)
	}
	return append(buffer.Get(len(data))[:0], data...) // the caller may keep them for long
}

// fetch reads the pages of the direct reads, and reports whether it could read all. The others are no longer direct.
func (d *Disk) fetch(reads []Read, plan []plannedRead) (ok bool) {
	type fileReads struct {
		reads []vfs.Read
		plans []*plannedRead
	}
	files := make(map[*blockFile]fileReads, 1)
	ok = true
	for i := range plan {
		p, item := &plan[i], reads[i].Chunk.item
		if !p.direct {
			continue
		}
		p.patches = item.unmerged() // before the read; see readPages
		from, to := p.patches.uncovered(p.from, p.from+int64(len(p.pages)))
		f, at, err := d.blocks.file(item.Place)
		if p.direct = err == nil; p.direct && from < to {
			files[f] = fileReads{append(files[f].reads, vfs.Read{Bytes: p.pages[from-p.from : to-p.from], Offset: at + from}), append(files[f].plans, p)}
		}
	}
	for f, some := range files {
		err := f.readAll(some.reads)
		for i, p := range some.plans {
			if err != nil || some.reads[i].Err != nil {
				p.direct, ok = false, false
			}
		}
	}
	return ok
}

// appendTo completes a read, and appends its data. They move toward the start of the batch's buffer, or stay in place.
func (p *plannedRead) appendTo(data []byte, r *Read) []byte {
	if p.direct {
		p.patches.copyTo(p.pages, p.from)
		if checksum, ok := r.Chunk.verify(&p.span, p.pages); ok {
			r.Sum = checksum
			return append(data, p.wanted(p.pages)...)
		}
	}
	one, err := r.Chunk.Read(r.Offset, r.Bytes)
	defer buffer.Put(one.Bytes)
	r.Sum, r.Lost = one.Sum, err != nil
	return append(data, one.Bytes...)
}
