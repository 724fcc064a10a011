package watch

// link makes a record, last of its path and first of its watcher.
func (t *Table) link(w Handle, p uint32, k Kind) {
	i := t.freeRecord
	if i == none {
		t.records, i = grow(t.records)
	} else {
		t.freeRecord = t.records[i].nextOnPath
	}
	e, o := &t.entries[p], &t.owners[w]
	t.records[i] = record{watcher: w, path: p, prevOnPath: e.last, nextOfWatcher: o.first}
	if e.last == none {
		e.first = i
	} else {
		t.records[e.last].nextOnPath, t.keys[key(p, w)] = i, i
	}
	e.last = i
	if o.first != none {
		t.records[o.first].prevOfWatcher = i
	}
	o.first = i
	o.nameBytes += int64(len(e.name))
	if o.count++; o.count == 1 {
		t.watchers++
	}
	t.live++
	if t.counter != nil {
		t.counter(e.name, +1)
	}
	t.setKinds(&t.records[i], k)
}

// setKinds changes a record's kinds and what is counted of them.
func (t *Table) setKinds(r *record, k Kind) {
	t.count(r.kinds, -1)
	r.kinds = k
	t.count(k, +1)
}

func (t *Table) count(k Kind, by int) {
	if k&Recursive != 0 {
		t.recursive += by
	}
	if k&(Data|Persistent|Recursive) != 0 {
		t.inData += by
	}
	if k&(Child|Persistent) != 0 {
		t.inChild += by
	}
}

// keep leaves record i with kinds k, and takes it out if that is nothing.
func (t *Table) keep(i uint32, k Kind) {
	r := &t.records[i]
	t.setKinds(r, k)
	if k != 0 {
		return
	}
	t.unlink(r)
	*r = record{nextOnPath: t.freeRecord}
	t.freeRecord = i
}

// unlink takes a record out of both lists and of keys, and its path's entry with it if it was the last.
func (t *Table) unlink(r *record) {
	e, o := &t.entries[r.path], &t.owners[r.watcher]
	if r.prevOnPath != none {
		t.records[r.prevOnPath].nextOnPath = r.nextOnPath
		delete(t.keys, key(r.path, r.watcher))
	} else if e.first = r.nextOnPath; e.first != none {
		delete(t.keys, key(r.path, t.records[e.first].watcher))
	}
	if r.nextOnPath == none {
		e.last = r.prevOnPath
	} else {
		t.records[r.nextOnPath].prevOnPath = r.prevOnPath
	}
	if r.prevOfWatcher == none {
		o.first = r.nextOfWatcher
	} else {
		t.records[r.prevOfWatcher].nextOfWatcher = r.nextOfWatcher
	}
	if r.nextOfWatcher != none {
		t.records[r.nextOfWatcher].prevOfWatcher = r.prevOfWatcher
	}
	if o.count--; o.count == 0 {
		t.watchers--
	}
	t.live--
	if t.counter != nil {
		t.counter(e.name, -1)
	}
	o.nameBytes -= int64(len(e.name))
	if e.first == none {
		t.dropEntry(r.path)
	}
}
