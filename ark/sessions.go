package ark

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math"

	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/platform/concurrent"
)

// Session describes a connected client. Mounts and agents always have one; other clients from their first change, or a few seconds
// after their first read.
type Session struct {
	ID          uint64 `json:"id"`
	Address     string `json:"address"`
	Certificate string `json:"certificate,omitempty"` // its common name
	Role        string `json:"role,omitempty"`        // of the certificate
	Key         string `json:"key,omitempty"`         // identifies the certificate for [Admin.Deny]
	IdleMs      int64  `json:"idle_ms"`               // since it was last heard from; a live client is every 10 seconds
	Evicted     bool   `json:"evicted,omitempty"`     // and about to be closed

	// These are as the client has reported them, every 5 seconds.

	Host         string   `json:"host,omitempty"`
	Process      *Process `json:"process,omitempty"`
	Purpose      string   `json:"purpose,omitempty"` // such as "mount /mnt/ark"
	ReadBytes    int64    `json:"read_bytes"`
	WrittenBytes int64    `json:"written_bytes"`
	ReadRate     int64    `json:"read_bytes_per_second"`
	WriteRate    int64    `json:"written_bytes_per_second"`

	Reading int        `json:"files_reading"` // those that it has had open for a few seconds
	Writing int        `json:"files_writing"`
	Locks   int        `json:"locks"`
	Files   []OpenFile `json:"files,omitempty"` // only from [Sessions.Get]: up to 1,000, the locked ones first
}

// Process is a program on a client's host.
type Process struct {
	UID     uint32 `json:"uid"`
	PID     uint32 `json:"pid"`
	Program string `json:"program,omitempty"`
}

// OpenFile is a file that a session has open.
type OpenFile struct {
	Inode   uint64     `json:"inode"`
	Path    string     `json:"path,omitempty"` // empty if it has no name, or none that can be found quickly
	Writing bool       `json:"writing"`
	Locks   []HeldLock `json:"locks,omitempty"` // up to 16
}

// HeldLock is a lock of an [OpenFile].
type HeldLock struct {
	Exclusive bool   `json:"exclusive"`
	Flock     bool   `json:"flock"` // otherwise it is of fcntl, or of this package
	Start     int64  `json:"start"`
	Length    int64  `json:"length"` // 0: to the end of the file
	PID       uint32 `json:"pid,omitempty"`
}

// Sessions are the connected clients.
type Sessions struct{ c *Client }

// Sessions returns the file system's clients.
func (c *Client) Sessions() Sessions { return Sessions{c} }

// All lists the sessions, oldest first.
func (s Sessions) All(ctx context.Context) ([]Session, error) { return s.list(ctx, 0) }

// Get describes a session with its files. The error matches fs.ErrNotExist if it has ended.
func (s Sessions) Get(ctx context.Context, id uint64) (Session, error) {
	all, err := s.list(ctx, id)
	if err != nil {
		return Session{}, err
	} else if len(all) != 1 || all[0].ID != id {
		return Session{}, noSessionError(id)
	}
	s.c.user().Redact(ctx, all[0].Files, func(f *OpenFile) *string { return &f.Path })
	return all[0], nil
}

type noSessionError uint64

func (e noSessionError) Error() string {
	return fmt.Sprintf("there is no client %d: see gopherwood ark clients", uint64(e))
}

func (noSessionError) Unwrap() error { return fs.ErrNotExist }

// Evict ends a session. It returns when the storage servers refuse the client's writes, and its locks have been released after that.
// The client then fails with [ErrEvicted] until it is started again.
func (s Sessions) Evict(ctx context.Context, id uint64) error {
	_, err := s.c.core.Do(ctx, &wire.Command{Op: wire.OpEvict, ID: id})
	if errors.Is(err, fs.ErrNotExist) {
		return noSessionError(id)
	}
	for err == nil {
		if !concurrent.Sleep(ctx, pollEvery) {
			return ctx.Err()
		}
		_, err = s.Get(ctx, id)
	}
	if errors.Is(err, noSessionError(id)) {
		return nil
	}
	return err
}

func (s Sessions) list(ctx context.Context, id uint64) ([]Session, error) {
	var infos []wire.SessionInfo
	err := s.c.core.Read(ctx, wire.KindClients, &wire.ClientsRequest{FileSystem: s.c.core.Cluster().ID, Session: id}, &infos)
	return convert(infos, sessionOf), err
}

func sessionOf(w wire.SessionInfo) Session {
	s := Session{
		ID: w.ID, Address: w.Peer.Address, Certificate: w.Peer.Certificate, Role: w.Peer.Role.String(), IdleMs: w.IdleMs, Evicted: w.Evicted,
		Key: w.Peer.Key, ReadRate: w.ReadRate, WriteRate: w.WriteRate, Reading: w.Reading, Writing: w.Writing,
		Locks: w.Locks,
	}
	if c := w.Client; c != nil {
		s.Host, s.Process, s.Purpose, s.ReadBytes, s.WrittenBytes = c.Host, (*Process)(&c.Process), c.Purpose, c.Read, c.Written
	}
	for _, f := range w.Files {
		one := OpenFile{Inode: uint64(f.Inode), Path: f.Path, Writing: f.Writing}
		for _, l := range f.Locks {
			held := HeldLock{Exclusive: l.Mode == namespace.Exclusive, Flock: l.Flock, Start: l.Start, PID: l.PID}
			if l.End != math.MaxInt64 {
				held.Length = l.End - l.Start
			}
			one.Locks = append(one.Locks, held)
		}
		s.Files = append(s.Files, one)
	}
	return s
}
