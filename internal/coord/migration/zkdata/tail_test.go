package zkdata_test

import (
	"encoding/binary"
	"errors"
	"hash/adler32"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gopherwood/internal/coord/migration/zkdata"
	"gopherwood/internal/coord/wire"
)

// records cuts a log into its header and its records.
func records(b []byte) [][]byte {
	parts := [][]byte{b[:16]}
	for b = b[16:]; binary.BigEndian.Uint32(b[8:]) != 0; {
		n := 8 + 4 + int(binary.BigEndian.Uint32(b[8:])) + 1
		parts, b = append(parts, b[:n]), b[n:]
	}
	return parts
}

// record is a log's record of a transaction.
func record(txn []byte) []byte {
	b := wire.AppendInt64(nil, int64(adler32.Checksum(txn)))
	return append(wire.AppendBuffer(b, txn), 'B')
}

// The possible ends of a log, with and without a following log.
func TestTail(t *testing.T) {
	r := records(read(t, "log.100000001"))
	first := r[:4] // the header and three transactions
	next := r[4]
	zeros := make([]byte, 8192)
	half := next[:len(next)/2]
	changed := []byte(strings.Replace(string(next), "world", "World", 1))
	longer := []byte(string(next))
	longer[11]++
	lost := zeros[:512-len(join(first...))%512] // a sector that did not reach the disk when the power failed
	const good, broken, gap = "", "damaged", "missing"
	for _, c := range []struct {
		name   string
		tail   []byte
		torn   bool
		alone  string // what is wrong if this is the last log
		next   string // if another one goes on with the next transaction
		behind string // if it begins with the one after that
	}{
		{"room", zeros, false, good, good, gap},
		{"nothing", nil, false, good, good, gap},
		{"half", half, true, good, good, gap},
		{"half, room", join(half, zeros), true, good, good, gap},
		{"end", join(lost, next[len(next)/2:], zeros), true, good, good, gap},
		{"end, whole one", join(lost, r[5], zeros), false, broken, good, broken},
		{"changed", join(changed, zeros), false, broken, good, broken},
		{"changed length", join(longer, r[5], zeros), false, broken, good, broken},
		{"zeros in a sector", join(zeros[:12], half, zeros), false, broken, good, broken},
	} {
		dir := t.TempDir()
		log := func(name string, parts ...[]byte) zkdata.File {
			path := filepath.Join(dir, name)
			if err := os.WriteFile(path, join(parts...), 0o600); err != nil {
				t.Fatal(err)
			}
			return zkdata.File{Path: path, Zxid: 1<<32 + int64(len(name))}
		}
		one := log("1", join(first...), c.tail)
		check := func(how, want string, files ...zkdata.File) zkdata.LogEnd {
			_, end, err := readLogs(files, 0)
			var corrupt *zkdata.CorruptError
			var missing *zkdata.GapError
			got := good
			if errors.As(err, &corrupt) {
				got = broken
			} else if errors.As(err, &missing) {
				got = gap
			}
			if got != want || err != nil && got == good {
				t.Errorf("%s, %s: %v, want %q", c.name, how, err, want)
			}
			return end
		}
		if end := check("alone", c.alone, one); c.alone == good && end.Torn > 0 != c.torn {
			t.Errorf("%s: %+v", c.name, end)
		}
		check("next", c.next, one, log("next", r[0], next, r[5], zeros))
		check("behind", c.behind, one, log("behind", r[0], r[5], zeros))
	}
}

func join(parts ...[]byte) []byte {
	var b []byte
	for _, p := range parts {
		b = append(b, p...)
	}
	return b
}
