package zkdata_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gopherwood/internal/coord/migration/zkdata"
)

// damaged calls f with b changed in every byte, in three ways each.
func damaged(b []byte, f func(at int, b []byte)) {
	bad := make([]byte, len(b))
	for at := range b {
		for _, c := range []byte{b[at] ^ 1, 0, 255} {
			if c != b[at] {
				copy(bad, b)
				bad[at] = c
				f(at, bad)
			}
		}
	}
}

func read(t testing.TB, name string) []byte {
	t.Helper()
	b, err := os.ReadFile(filepath.Join("testdata", name))
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// A changed byte is an error, or harmless in a compressed file: the output is the same, for instance because a
// back-reference has two equal sources.
func TestDamagedSnapshot(t *testing.T) {
	const name = "snapshot.100000004"
	plain := read(t, name)
	want, err := readSnapshot(plain, name)
	if err != nil {
		t.Fatal(err)
	}
	state, _, _ := strings.Cut(want, "end ")
	for packing, pack := range packings {
		good := pack(plain)
		damaged(good, func(at int, b []byte) {
			var corrupt *zkdata.CorruptError
			if got, err := readSnapshot(b, name); err == nil {
				if got != want || packing == "plain" {
					t.Errorf("%s, byte %d is %d: not seen", packing, at, b[at])
				}
			} else if !errors.As(err, &corrupt) || corrupt.File != name {
				t.Errorf("%s, byte %d is %d: %v", packing, at, b[at], err)
			}
		})
		for n := range good {
			got, err := readSnapshot(good[:n], name)
			// Everything after the first seal is optional: older versions don't write it.
			if err == nil && !strings.HasPrefix(got, state) {
				t.Errorf("%s, cut to %d bytes: another result", packing, n)
			}
			whole := packing == "plain" && (n == len(good)-21 || n == len(good)-54)
			if (err == nil) != whole {
				t.Errorf("%s, cut to %d bytes: %v", packing, n, err)
			}
		}
	}
}

// A changed byte is an error, except in the unused ID and in the padding after the last record.
func TestDamagedLog(t *testing.T) {
	good := read(t, "log.100000001")
	f, err := os.Create(filepath.Join(t.TempDir(), "log.100000001"))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	write := func(b []byte, at int64) {
		if _, err := f.WriteAt(b, at); err != nil {
			t.Fatal(err)
		}
	}
	write(good, 0)
	logs := []zkdata.File{{Path: f.Name(), Zxid: 0x100000001}}
	want, whole, err := readLogs(logs, 0)
	if err != nil {
		t.Fatal(err)
	}
	damaged(good[:whole.Offset+20], func(at int, b []byte) {
		write(b[at:at+1], int64(at))
		got, end, err := readLogs(logs, 0)
		write(good[at:at+1], int64(at))
		var corrupt *zkdata.CorruptError
		switch {
		case errors.As(err, &corrupt):
			if corrupt.File != f.Name() || corrupt.Offset > int64(at) {
				t.Errorf("byte %d is %d: %v", at, b[at], err)
			}
		case err != nil:
			t.Errorf("byte %d is %d: %v", at, b[at], err)
		case int64(at) == whole.Offset-1 && b[at] == 0:
			// The last record's end mark: that is the same as one that was never written.
			if end.Torn == 0 || !strings.HasPrefix(want, got) {
				t.Errorf("without its end mark: %+v", end)
			}
		case got != want || at < 8 || at >= 16 && int64(at) < whole.Offset:
			t.Errorf("byte %d is %d: not seen: %+v", at, b[at], end)
		}
	})
	for n := whole.Offset; n >= 0; n-- {
		if err := f.Truncate(n); err != nil {
			t.Fatal(err)
		}
		got, end, err := readLogs(logs, 0)
		switch {
		case err != nil && n >= 16:
			t.Errorf("cut to %d bytes: %v", n, err)
		case !strings.HasPrefix(want, got):
			t.Errorf("cut to %d bytes: another result", n)
		case err == nil && !end.Abrupt:
			t.Errorf("cut to %d bytes: not said: %+v", n, end)
		}
	}
}
