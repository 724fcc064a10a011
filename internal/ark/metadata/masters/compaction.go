package masters

import (
	"time"

	"gopherwood/internal/platform/concurrent"
)

// regainSpace compacts the database while its disk is nearly full and files are being deleted. The engine would return
// their space only after further changes, which a full disk prevents.
func regainSpace(m *Master) {
	st := &m.state.storage
	var last fingerprint
	for pause, rounds := compactEvery, 0; concurrent.Sleep(m.ctx, pause); {
		pause = compactEvery
		free, err := m.cfg.FS.Free(m.cfg.Replica.Dir)
		if err != nil || free >= MetadataReserveBytes+MetadataCopies*m.MetadataBytes() {
			continue
		}
		if now := m.state.fingerprint(); now != last {
			last, rounds = now, 2 // the collector's views keep deleted records for a moment longer
		}
		if rounds == 0 {
			continue
		}
		began := time.Now()
		if m.state.checkpoint(m.ctx) == nil && st.db.Compact(m.ctx) == nil {
			st.bytes.Store(st.db.Bytes())
			rounds--
		}
		pause = max(pause, compactRest*time.Since(began))
	}
}
