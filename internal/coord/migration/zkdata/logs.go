package zkdata

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/adler32"
	"io"
	"math"
	"os"

	"gopherwood/internal/coord/state/tree"
)

// A record of a log: long Adler-32 of the payload │ int length │ payload │ 'B'.
const (
	recordHead = 8 + 4
	recordEnd  = 'B'
)

// LogEnd is how far logs could be read.
type LogEnd struct {
	Zxid   int64  // of the last transaction that was taken, or where the reading began if there was none
	File   string // the last log; empty if there is none
	Offset int64  // where its last whole record ends

	// Torn is the size of a partial record after Offset: the server was killed, or the file was copied, during the
	// write. That transaction was never acknowledged to a client.
	Torn int64
	// Abrupt is set if the file ends there, without ZooKeeper's preallocated zeros. It may have been truncated, and
	// have lost transactions.
	Abrupt bool
}

// ReadLogs calls each for every transaction after the given zxid, in order. The logs are those of Files. The Txn is
// valid only during the call, and an error from each ends the reading.
//
// Every record is verified, as is the sequence of zxids: corruption is a *CorruptError, a gap a *GapError. A torn
// record at the end of a log is skipped. So is any other data there, if the next log begins with the missing
// transaction: ZooKeeper itself then continued from there.
func ReadLogs(logs []File, after int64, each func(*tree.Txn) error) (LogEnd, error) {
	l := logReader{each: each, end: LogEnd{Zxid: after}}
	first := 0
	for i, f := range logs {
		if f.Zxid <= after+1 {
			first = i
		}
	}
	for _, f := range logs[first:] {
		if err := l.read(f.Path); err != nil {
			return l.end, err
		}
	}
	return l.end, l.corruption
}

// A GapError reports missing transactions between two that are present.
type GapError struct {
	File     string // that has the first transaction after the gap
	From, To int64  // the first and the last zxid that are missing
}

// Error names the missing transactions.
func (e *GapError) Error() string {
	return fmt.Sprintf("the transactions 0x%x to 0x%x are missing before those of %s: "+
		"a log file was removed or not copied, or the snapshot before it", e.From, e.To, e.File)
}

// logReader reads one log after the other.
type logReader struct {
	each       func(*tree.Txn) error
	begun      bool // each was called
	dec        TxnDecoder
	txn        tree.Txn
	end        LogEnd
	corruption error // at the end of the previous log; ignored if this one continues from there
}

// read reads one log.
func (l *logReader) read(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return fmt.Errorf("cannot read ZooKeeper's log: %w", err)
	}
	defer f.Close()
	l.end = LogEnd{Zxid: l.end.Zxid, File: path}
	in := inputAt(f, path, 0)
	if in.need(1) == io.EOF {
		l.end.Abrupt = true // the server was killed before it wrote the header
		return nil
	}
	if err := in.header(logMagic, "log"); err != nil {
		return err
	}
	for {
		l.end.Offset = in.offset()
		payload, err := in.record(f)
		if payload == nil && err == nil {
			corruption := l.tail(f)
			if corruption == nil {
				return nil
			}
			// A running server may have appended between the two reads.
			in = inputAt(f, path, l.end.Offset)
			if payload, err = in.record(f); payload == nil && err == nil {
				l.corruption = cmp.Or(l.corruption, corruption)
				return nil
			}
		}
		if err == nil {
			err = l.deliver(payload)
		}
		if err != nil {
			return err
		}
	}
}

// inputAt returns an input that reads a file from an offset on.
func inputAt(f io.ReaderAt, path string, offset int64) *input {
	return &input{r: io.NewSectionReader(f, offset, math.MaxInt64-offset), name: path, base: offset}
}

// record reads the next record; nil if no whole one is there. f is the file that in reads.
func (in *input) record(f io.ReaderAt) ([]byte, error) {
	if err := in.need(recordHead); err != nil {
		return nil, in.unlessShort(err)
	}
	sum, n := binary.BigEndian.Uint64(in.window[in.at:]), in.peekInt32(8)
	if n <= 0 || n > MaxRecordBytes {
		return nil, nil
	}
	if n > bufferBytes {
		// The length may be corrupt: check for the end mark before reading that much.
		var end [1]byte
		if _, err := f.ReadAt(end[:], in.offset()+recordHead+int64(n)); end[0] != recordEnd {
			return nil, in.unlessShort(err)
		}
	}
	if err := in.need(recordHead + n + 1); err != nil {
		return nil, in.unlessShort(err)
	}
	b := in.window[in.at+recordHead:]
	if b[n] != recordEnd || uint64(adler32.Checksum(b[:n])) != sum {
		return nil, nil
	}
	return in.take(recordHead + n + 1)[recordHead : recordHead+n], nil
}

// unlessShort returns the error for a failure to read a record; nil if there is none, or the log only ends there.
func (in *input) unlessShort(err error) error {
	if err == nil || isShort(err) {
		return nil
	}
	return in.failed(err, "a transaction")
}

// deliver passes a transaction to each, unless the state has it already.
func (l *logReader) deliver(payload []byte) error {
	if err := l.dec.Decode(&l.txn, payload); err != nil {
		if bad, ok := errors.AsType[*CorruptError](err); ok {
			bad.File, bad.Offset = l.end.File, bad.Offset+l.end.Offset+recordHead
		}
		return err
	}
	last, zxid := l.end.Zxid, l.txn.Zxid
	if zxid == last+1 {
		l.corruption = nil
	}
	switch {
	case l.corruption != nil:
		return l.corruption
	case zxid <= last && !l.begun:
		return nil
	case zxid <= last:
		return &CorruptError{File: l.end.File, Offset: l.end.Offset,
			Reason: fmt.Sprintf("transaction 0x%x comes after 0x%x", zxid, last)}
	case zxid>>32 == last>>32 && zxid != last+1:
		return &GapError{File: l.end.File, From: last + 1, To: zxid - 1}
	case zxid>>32 != last>>32 && zxid != last+1 && uint32(zxid) != 1: // each leader begins an epoch, and counts from 1
		return &GapError{File: l.end.File, From: zxid>>32<<32 + 1, To: zxid - 1}
	}
	if err := l.each(&l.txn); err != nil {
		return err
	}
	l.begun, l.end.Zxid = true, zxid
	return nil
}
