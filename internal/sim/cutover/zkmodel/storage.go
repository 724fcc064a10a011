package zkmodel

import "slices"

// load reads the data directory into memory.
func (p *process) load() {
	p.db, p.history = p.host.disk.snapshot.clone(), nil
	p.replayLog()
	p.db.showConfig(p.config)
}

// replayLog applies what was logged and not applied, committed or not (ZKDatabase.fastForwardDataBase).
func (p *process) replayLog() {
	for _, x := range p.host.disk.log {
		if x.Zxid > p.db.zxid {
			p.apply(x)
		}
	}
}

func (p *process) appendLog(x txn) { p.host.disk.log = append(p.host.disk.log, x) }

func (p *process) takeSnapshot() { p.host.disk.snapshot, p.host.disk.log = p.db.clone(), nil }

// truncate forgets the transactions after a zxid. It reports false if the snapshot has some of them.
func (p *process) truncate(zxid int64) bool {
	d := &p.host.disk
	ok := d.snapshot.zxid <= zxid
	if !ok {
		d.snapshot, zxid = newDatabase(), 0
	}
	d.log = slices.DeleteFunc(d.log, func(x txn) bool { return x.Zxid > zxid })
	p.load()
	return ok
}

// apply carries out a transaction, compares its digest, and answers the client that waits for it.
func (p *process) apply(x txn) {
	p.db.apply(x.Txn)
	if x.HasDigest && x.Digest != p.db.digest {
		p.host.ensemble.Failf("ZooKeeper %d has another digest than transaction %#x", p.id, x.Zxid)
	}
	p.history = append(p.history, x)
	p.clients.applied(x.Txn)
}
