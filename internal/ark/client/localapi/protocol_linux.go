package localapi

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"syscall"

	"gopherwood/internal/ark/client"
	"gopherwood/internal/ark/client/access"
	"gopherwood/internal/ark/metadata/namespace"
)

type greeting struct {
	Version    int      `json:"version"`
	FileSystem uint64   `json:"file_system,string"`
	Servers    []string `json:"servers"`
	ReadOnly   bool     `json:"read_only,omitempty"`
	Revision   int      `json:"revision"`
	Key        string   `json:"key"`
	Subdir     bool     `json:"subdir,omitempty"`
}

type request struct {
	Op       string  `json:"op"`
	Bytes    int     `json:"bytes"`
	NoFollow bool    `json:"no_follow"`
	Files    []int   `json:"files"`
	Starts   []int64 `json:"starts"`
	Ends     []int64 `json:"ends"`
	Handle   uint64  `json:"handle"`
	Mode     string  `json:"mode"`
	Perm     uint32  `json:"perm"`
	Sparse   bool    `json:"sparse"`
	Commit   bool    `json:"commit"`
	NoAttrs  bool    `json:"no_attrs"`
	Kinds    bool    `json:"kinds"`
	Owner    string  `json:"owner"`
	Offset   *int64  `json:"offset"`
	Sizes    []int   `json:"sizes"`

	names []string
}

type response struct {
	failure
	Errors  []itemFailure `json:"errors,omitempty"`
	Attrs   []*attributes `json:"attrs,omitempty"`
	More    bool          `json:"more,omitempty"`
	Offsets []int         `json:"offsets,omitempty"`
	Sizes   []int         `json:"sizes,omitempty"`
	Need    int64         `json:"need,omitempty"`
	Handle  uint64        `json:"handle,omitempty"`
	Kinds   string        `json:"kinds,omitempty"`

	names []string
	fd    *int   // is passed and closed
	undo  func() // is called if the response is not sent; may be nil
}

type failure struct {
	Errno syscall.Errno `json:"errno,omitempty"`
	Error string        `json:"error,omitempty"`
}

type itemFailure struct {
	Index int `json:"index"`
	failure
}

type attributes struct {
	Ino     uint64 `json:"ino"`
	Mode    uint32 `json:"mode"`
	UID     uint32 `json:"uid"`
	GID     uint32 `json:"gid"`
	Nlink   uint32 `json:"nlink"`
	Size    int64  `json:"size"`
	MtimeNs int64  `json:"mtime_ns"`
	Xattrs  uint32 `json:"xattrs,omitempty"`
}

// refusal is an error with an errno and a message of its own.
type refusal struct{ failure }

func (r refusal) Error() string { return r.failure.Error }

func refuse(errno syscall.Errno, format string, args ...any) error {
	return refusal{failure{errno, fmt.Sprintf(format, args...)}}
}

func failureOf(err error) failure {
	if r, ok := err.(refusal); ok {
		return r.failure
	}
	if e, ok := errors.AsType[*access.Error](err); ok {
		return failure{e.Errno, e.Error()}
	}
	return failure{client.Errno(err), err.Error()}
}

func (r *response) fail(index int, err error) {
	r.Errors = append(r.Errors, itemFailure{index, failureOf(err)})
}

const lengthsBytes = 8

// readRequest reads the rest of a frame that begins with lengths.
func readRequest(r io.Reader, lengths [lengthsBytes]byte) (*request, error) {
	head, names := binary.LittleEndian.Uint32(lengths[:]), binary.LittleEndian.Uint32(lengths[4:])
	if head > maxHeadBytes || names > maxNamesBytes {
		return nil, refuse(syscall.E2BIG, "a request has a head of up to %d bytes and names of up to %d, not %d and %d: split it", maxHeadBytes, maxNamesBytes, head, names)
	}
	b := make([]byte, head+names)
	if _, err := io.ReadFull(r, b); err != nil {
		return nil, err
	}
	q := &request{}
	if err := json.Unmarshal(b[:head], q); err != nil {
		return nil, refuse(syscall.EPROTO, "the request is malformed: %v", err)
	}
	if names > 0 {
		text, terminated := strings.CutSuffix(string(b[head:]), "\x00")
		if !terminated {
			return nil, refuse(syscall.EPROTO, "the request is malformed: its last name does not end with NUL")
		}
		q.names = strings.SplitN(text, "\x00", maxItems+1)
	}
	return q, nil
}

func encodeFrame(head any, names []string) []byte {
	text, _ := json.Marshal(head) // it has only strings and integers
	b := append(make([]byte, lengthsBytes, lengthsBytes+len(text)), text...)
	for _, name := range names {
		b = append(append(b, name...), 0)
	}
	binary.LittleEndian.PutUint32(b, uint32(len(text)))
	binary.LittleEndian.PutUint32(b[4:], uint32(len(b)-lengthsBytes-len(text)))
	return b
}

// describe returns attributes as callers see them.
func describe(a *namespace.Attr) *attributes {
	out := &attributes{Ino: uint64(a.ID), Mode: a.Kind.TypeBits() | a.Mode&namespace.ModeBits, Nlink: a.Nlink, Size: a.Length, MtimeNs: a.Modified*1e6 + int64(a.ModifiedNs)}
	out.UID, out.GID, out.Xattrs = a.UID, a.GID, a.Xattrs
	switch a.Kind {
	case namespace.Link:
		out.Size = int64(len(a.Target))
	case namespace.Dir:
		out.Nlink = 2 + a.Subdirs
	}
	return out
}
