package ark

import (
	"bytes"
	"errors"
	"io"
	"os"
	"sync"
	"sync/atomic"
	"testing"
)

// TestMountReadAcrossTruncation has a reader continue after another host has truncated the file, as with logrotate's
// copytruncate. It may get data that it had cached, but no bytes that the file never had. In the last rounds,
// another thread on its host keeps writing the file.
func TestMountReadAcrossTruncation(t *testing.T) {
	needFUSE(t)
	f := newFleet(t, 3)
	f.start()
	sockets := publicDir(t)
	a, b := f.mount("--socket", sockets+"/a"), f.mount("--socket", sockets+"/b")
	for round := range 60 {
		data := pattern(uint64(round), []int{100_000, 3 << 20}[round%2])
		length := []int{0, 5000, len(data)/2 + 17}[round%3]
		f.must(os.WriteFile(a.path("log"), data, 0o600))
		file, err := os.Open(b.path("log"))
		f.must(err)
		var got bytes.Buffer
		_, err = io.CopyN(&got, file, 4096)
		stop := func() error { return nil }
		if round >= 54 {
			stop = keepWriting(b.path("log"), data[:1])
		}
		f.must(err, os.Truncate(a.path("log"), int64(length)))
		_, err = io.Copy(&got, file)
		f.must(err, file.Close(), stop())
		if got.Len() < length || !bytes.HasPrefix(data, got.Bytes()) {
			t.Fatalf("after a truncation from %d to %d bytes, the reader got %d: %v",
				len(data), length, got.Len(), sameBytes(got.Bytes(), data[:got.Len()]))
		}
	}
}

// keepWriting overwrites the start of a file until stop is called.
func keepWriting(path string, start []byte) (stop func() error) {
	file, err := os.OpenFile(path, os.O_WRONLY, 0)
	var stopped atomic.Bool
	var writer sync.WaitGroup
	writer.Go(func() {
		for err == nil && !stopped.Load() {
			_, err = file.WriteAt(start, 0)
		}
	})
	return func() error {
		stopped.Store(true)
		writer.Wait()
		return errors.Join(err, file.Close())
	}
}
