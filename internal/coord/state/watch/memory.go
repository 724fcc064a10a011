package watch

// Bytes estimates the table's memory: what its watches use, and what it keeps of its largest size.
func (t *Table) Bytes() (used, spare int64) {
	used = int64(t.live)*recordBytes + int64(t.paths)*entryBytes + t.nameBytes
	spare = int64(len(t.records)-1-t.live)*recordBytes + int64(len(t.entries)-1-t.paths)*entryBytes
	return used, spare
}

// BytesOf estimates the memory of w's watches, as if no other watcher shared their paths.
func (t *Table) BytesOf(w Handle) int64 {
	o := t.ownerOf(w)
	return int64(o.count)*(recordBytes+entryBytes) + o.nameBytes
}

// Compact frees the spare memory. It takes about as long as adding the remaining watches did.
func (t *Table) Compact() {
	records, entries := t.records, t.entries
	t.clear()
	t.records, t.entries = make([]record, 1, t.live+1), make([]pathEntry, 1, t.paths+1)
	moved := make([]uint32, len(records))
	for _, e := range entries {
		if e.last == none {
			continue
		}
		p := uint32(len(t.entries))
		for i := e.first; i != none; i = records[i].nextOnPath {
			r := records[i]
			r.path, moved[i] = p, uint32(len(t.records))
			t.records = append(t.records, r)
			if i != e.first {
				t.keys[key(p, r.watcher)] = moved[i]
			}
		}
		e.first, e.last = moved[e.first], moved[e.last]
		t.entries = append(t.entries, e)
	}
	t.rehash()
	for i := range t.records {
		r := &t.records[i]
		r.nextOnPath, r.prevOnPath = moved[r.nextOnPath], moved[r.prevOnPath]
		r.nextOfWatcher, r.prevOfWatcher = moved[r.nextOfWatcher], moved[r.prevOfWatcher]
	}
	for w := range t.owners {
		t.owners[w].first = moved[t.owners[w].first]
	}
}
