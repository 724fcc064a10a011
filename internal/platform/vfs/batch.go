package vfs

import "sync"

// Read is one read of a batch. It fills Bytes, or sets Err.
type Read struct {
	Bytes  []byte
	Offset int64
	Err    error
}

// FetchAll does up to BatchReads reads concurrently. It calls progress, from any goroutine, soon after some have completed.
func FetchAll(f File, reads []Read, progress func()) {
	if b, ok := f.(Fetcher); ok {
		b.FetchAll(reads, progress)
		return
	}
	readAll(f, reads, progress)
}

// readAll is FetchAll with a thread for each read in flight.
func readAll(f File, reads []Read, progress func()) {
	var threads sync.WaitGroup
	for first := range min(readThreads, len(reads)) {
		threads.Go(func() {
			for i := first; i < len(reads); i += readThreads {
				_, reads[i].Err = f.ReadAt(reads[i].Bytes, reads[i].Offset)
				progress()
			}
		})
	}
	threads.Wait()
}
