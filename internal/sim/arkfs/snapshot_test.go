package arkfs

import "testing"

// A file is removed, collected and brought back by a restore. A range that the restored metadata know must then not
// read as zeros. One that an earlier restore has dropped from them is a hole.
func TestWritesAfterTwoRestores(t *testing.T) {
	for _, dropped := range []bool{false, true} {
		m, f, succeed := newModel(), newFile([]byte("old")), func() error { return nil }
		_ = m.create("/f", f, succeed)
		first, opened := m.snapshot(1, func() {}), m.tick()
		_ = m.write(f, 3, []byte("new"), opened, succeed)
		m.locked(func() { f.sync(opened, m.now, 6) })
		zerosAccepted := func() bool {
			return m.beginRead("/f")(observation{length: 6, off: 3, data: make([]byte, 3)}) == nil
		}
		if dropped {
			m.restore(first)
		}
		if zerosAccepted() {
			t.Errorf("dropped=%v: zeros are accepted although the chunk was never deleted", dropped)
		}
		second := m.snapshot(1, func() {})
		_ = m.remove("/f", succeed)
		m.restore(second)
		if got := zerosAccepted(); got != dropped {
			t.Errorf("dropped=%v: zeros accepted: %v", dropped, got)
		}
	}
}
