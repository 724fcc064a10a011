package zkdata_test

import (
	"bytes"
	"encoding/binary"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"testing"

	"gopherwood/internal/coord/migration/zkdata"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/zk"
)

// million is a state of 1,000,000 small znodes with a hundred ACL lists, and 10,000 sessions.
func million() *zkdata.Snapshot {
	paths := make([]string, 1_000_000)
	for i := range paths[1:] {
		paths[i+1] = "/service-" + strconv.Itoa(i)
	}
	lists := make([][]zk.ACL, 100)
	for i := range lists {
		lists[i] = []zk.ACL{{Perms: zk.PermAll, ID: zk.ID{Scheme: "digest", ID: "user" + strconv.Itoa(i)}}}
	}
	return &zkdata.Snapshot{Zxid: 1, State: func(s tree.ForeignSink) error {
		for id := range int64(10_000) {
			if err := s.Session(id, 30_000); err != nil {
				return err
			}
		}
		n := tree.Foreign{Data: []byte("10.1.2.3:8080 ready")}
		for i, path := range paths {
			n.Path, n.ACL = path, lists[i/64%len(lists)]
			if err := s.Node(&n); err != nil {
				return err
			}
		}
		return nil
	}}
}

// none is a Sink that keeps nothing.
type none struct{ nodes int }

func (*none) Session(int64, int32) error { return nil }
func (s *none) Node(*tree.Foreign) error {
	s.nodes++
	return nil
}

func BenchmarkReadSnapshot(b *testing.B) {
	path := filepath.Join(b.TempDir(), "snapshot.1")
	f, err := os.Create(path)
	if err != nil {
		b.Fatal(err)
	}
	defer f.Close()
	if err := zkdata.WriteSnapshot(f, million()); err != nil {
		b.Fatal(err)
	}
	size, _ := f.Seek(0, io.SeekCurrent)
	b.SetBytes(size)
	b.ReportAllocs()
	for b.Loop() {
		if _, err := f.Seek(0, io.SeekStart); err != nil {
			b.Fatal(err)
		}
		var s none
		if _, err := zkdata.ReadSnapshot(f, path, &s); err != nil || s.nodes != 1_000_000 {
			b.Fatal(s.nodes, err)
		}
	}
}

func BenchmarkWriteSnapshot(b *testing.B) {
	s := million()
	b.ReportAllocs()
	for b.Loop() {
		if err := zkdata.WriteSnapshot(io.Discard, s); err != nil {
			b.Fatal(err)
		}
	}
}

func BenchmarkReadLogs(b *testing.B) {
	parts := records(read(b, "log.100000001"))
	log, setData := bytes.Clone(parts[0]), parts[5][12:len(parts[5])-1]
	const count = 1_000_000
	for i := range count {
		binary.BigEndian.PutUint64(setData[12:], uint64(i+1))
		log = append(log, record(setData)...)
	}
	path := filepath.Join(b.TempDir(), "log.1")
	if err := os.WriteFile(path, log, 0o600); err != nil {
		b.Fatal(err)
	}
	b.SetBytes(int64(len(log)))
	b.ReportAllocs()
	for b.Loop() {
		end, err := zkdata.ReadLogs([]zkdata.File{{Path: path, Zxid: 1}}, 0, func(*tree.Txn) error { return nil })
		if err != nil || end.Zxid != count {
			b.Fatal(end, err)
		}
	}
}
