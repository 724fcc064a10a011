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
		if zerosAccepted() != dropped { // The next writer trims a dropped range.
			t.Errorf("dropped=%v: zeros accepted before the removal: %v", dropped, !dropped)
		}
		second := m.snapshot(1, func() {})
		_ = m.remove("/f", succeed)
		m.restore(second)
		if got := zerosAccepted(); got != dropped {
			t.Errorf("dropped=%v: zeros accepted: %v", dropped, got)
		}
	}
}

func TestOnlyTheExcessOfANamedFileMayBeTrimmed(t *testing.T) {
	m, named, orphan, succeed := newModel(), newFile([]byte("old")), newFile(nil), func() error { return nil }
	_ = m.create("/named", named, succeed)
	backup := m.snapshot(1, func() {})
	_ = m.create("/orphan", orphan, succeed)
	for _, f := range []*file{named, orphan} {
		_ = m.write(f, 0, []byte("longer"), m.tick(), succeed)
	}
	m.restore(backup)
	cases := map[string]bool{"longer": true, "lon\x00\x00\x00": true, "lo\x00ger": false, "oldger": false}
	for data, accepted := range cases {
		err := named.compare(never, 0, []byte(data))
		if (err == nil) != accepted {
			t.Errorf("%q: accepted should be %v: %v", data, accepted, err)
		}
	}
	if orphan.compare(never, 0, []byte("lon\x00\x00\x00")) == nil {
		t.Error("an orphan may lose bytes")
	}
}

func TestWriteThroughAHandleFromBeforeARestoreMayBeTrimmed(t *testing.T) {
	for _, reopened := range []bool{false, true} {
		m, f, succeed := newModel(), newFile([]byte("old")), func() error { return nil }
		_ = m.create("/f", f, succeed)
		opened := m.tick()
		m.restore(m.snapshot(1, func() {}))
		if reopened {
			opened = m.tick()
		}
		_ = m.write(f, 3, []byte("new"), opened, succeed)
		err := f.compare(never, 3, make([]byte, 3))
		if (err != nil) != reopened {
			t.Errorf("reopened=%v: zeros are judged as %v", reopened, err)
		}
	}
}
