package datadir

import (
	"bytes"
	"crypto/rand"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"gopherwood/internal/platform/member"
	"gopherwood/internal/platform/vfs"
)

// identity is who the owner of a data directory is: the file "identity" (docs/format/identity.md), replaced whole.
type identity struct {
	Format    int         `json:"format"`
	RaftID    member.ID   `json:"raft_id"`
	ClusterID uint64      `json:"cluster_id"`          // 0 until the ensemble is formed or joined
	Bootstrap []member.ID `json:"bootstrap,omitempty"` // the ensemble as it was formed; none for a member that joined
	Origin    member.ID   `json:"origin"`              // of the last start
	Restored  bool        `json:"restored,omitempty"`  // it founded its ensemble alone, perhaps out of a backup, for others to join
}

const (
	identityFormat = 1
	splitFormat    = 2 // the same, and the log may be in a log directory
	IdentityFile   = "identity"
	maxIdentity    = 64 << 10
)

// newIdentity is a new incarnation of a server, which belongs to no ensemble yet.
func newIdentity(server uint16) identity {
	var b [8]byte
	_, _ = rand.Read(b[:]) // crypto/rand never returns an error
	return identity{RaftID: member.MakeID(server, binary.LittleEndian.Uint64(b[:])|1)}
}

// Formed says whether the server belongs to an ensemble.
func (id *identity) Formed() bool { return id.ClusterID != 0 }

// IsSoleFirst says that no other server has voted in the ensemble yet, so that none is known to have the data.
func (id *identity) IsSoleFirst() bool { return id.Restored && len(id.Bootstrap) == 1 }

// kind classifies the identity for the server that starts with it.
func (id *identity) kind(server uint16) Identity {
	switch {
	case id.RaftID.Server() != server:
		return IdentityOtherServer
	case !id.Formed():
		return IdentityNew
	case id.IsSoleFirst():
		return IdentityFirst
	case len(id.Bootstrap) == 1:
		return IdentityStandalone
	}
	return IdentityMember
}

// readIdentity reads the file; nil without an error when there is none.
func readIdentity(fsys vfs.FS, dir string) (*identity, error) {
	b, err := vfs.ReadFile(fsys, filepath.Join(dir, IdentityFile), maxIdentity)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("replica: read identity: %w", err)
	}
	var id identity
	d := json.NewDecoder(bytes.NewReader(b))
	d.DisallowUnknownFields()
	if err := d.Decode(&id); err != nil {
		return nil, fmt.Errorf("replica: %s is corrupt (%w); restore that file, or empty the directory so that this server rejoins as a new member; %s", filepath.Join(dir, IdentityFile), err, RecoverHint)
	}
	if id.Format != identityFormat && id.Format != splitFormat {
		return nil, fmt.Errorf("replica: %s has format %d, and this version reads only up to %d; start the version that wrote it, or a newer one", filepath.Join(dir, IdentityFile), id.Format, splitFormat)
	}
	return &id, nil
}

// write replaces the file: the new one is durable under another name before it takes the place of the old one.
func (id *identity) write(fsys vfs.FS, dir string) error {
	id.Format = max(id.Format, identityFormat)
	b, err := json.MarshalIndent(id, "", "  ")
	if err != nil {
		return fmt.Errorf("replica: encode identity: %w", err)
	}
	if err := vfs.WriteFile(fsys, filepath.Join(dir, IdentityFile), append(b, '\n')); err != nil {
		return fmt.Errorf("replica: write identity: %w", err)
	}
	return nil
}

// setSplit chooses the format.
func (id *identity) setSplit(split bool) {
	id.Format = identityFormat
	if split {
		id.Format = splitFormat
	}
}

// newOrigin names the origin stream of a start: by the clock, and in any case after the last one.
func (id *identity) newOrigin(nowMs int64) {
	id.Origin = max(member.MakeID(id.RaftID.Server(), uint64(nowMs)), id.Origin+1)
}
