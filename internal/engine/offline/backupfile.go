package offline

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"gopherwood/internal/engine/node"
	"gopherwood/internal/engine/raftlog"
)

// A backup is a line that says what it is, a line of JSON (BackupInfo), and a snapshot file
// (docs/format/snapshot-file.md), whose every byte is verified when it is read.
const backupMagic = "gopherwood backup 1\n"

// BackupInfo says what a backup holds. The public replica.BackupInfo documents the fields.
type BackupInfo struct {
	Index     uint64    `json:"index"`
	Term      uint64    `json:"term"`
	Ensemble  string    `json:"ensemble"`
	Server    uint16    `json:"server"`
	Machine   string    `json:"machine"`
	Time      time.Time `json:"time"`
	Size      int64     `json:"size"`
	Complete  bool      `json:"complete,omitempty"`
	Stale     bool      `json:"stale,omitempty"`
	Ancestors string    `json:"ancestors,omitempty"`
	Name      string    `json:"name,omitempty"`
	Began     time.Time `json:"began,omitzero"`
}

// Header is what precedes the snapshot file in a backup.
func Header(info BackupInfo) ([]byte, error) {
	line, err := json.Marshal(info)
	return slices.Concat([]byte(backupMagic), line, []byte("\n")), err
}

var errCheckpointFile = fmt.Errorf(`replica: %w; use a file from "gopherwood cluster backup", or "gopherwood cluster recover" with the data directory and its database`, node.ErrCheckpoint)

// openBackup reads the head of a backup, or of a bare snapshot file.
func openBackup(backup io.Reader) (info BackupInfo, s *raftlog.SnapshotReader, err error) {
	b := bufio.NewReaderSize(backup, maxBackupHead)
	if head, _ := b.Peek(len(backupMagic)); raftlog.IsSnapshot(head) { // if it is short, the next read fails
		if s, err = raftlog.ReadSnapshot(b, "the snapshot"); err != nil {
			return info, nil, fmt.Errorf("replica: the snapshot file is corrupt: %w", err)
		}
		return BackupInfo{Index: s.Meta().GetIndex(), Term: s.Meta().GetTerm()}, s, nil
	}
	magic := make([]byte, len(backupMagic))
	if _, err := io.ReadFull(b, magic); err != nil || string(magic) != backupMagic {
		return info, nil, errors.New("replica: not a backup or a .snap file, or its format is not supported by this version")
	}
	head, err := b.ReadSlice('\n')
	if err == nil {
		err = json.Unmarshal(bytes.TrimSpace(head), &info)
	}
	if err != nil {
		return info, nil, fmt.Errorf("replica: the backup header is corrupt: %w", err)
	}
	s, err = raftlog.ReadSnapshot(b, "the backup")
	if err == nil && s.Meta().GetIndex() != info.Index {
		err = errors.Join(fmt.Errorf("its header says index %d, but its snapshot is at index %d", info.Index, s.Meta().GetIndex()), s.Close())
	}
	if err != nil {
		return info, nil, fmt.Errorf("replica: the backup is corrupt: %w", err)
	}
	return info, s, nil
}

// PeekBackup says what a backup holds by its header. It verifies nothing.
func PeekBackup(backup io.Reader) (BackupInfo, error) {
	info, s, err := openBackup(backup)
	if err != nil {
		return info, err
	}
	return info, s.Close()
}

// VerifyBackup reads a backup to its end and says what it holds. Every byte of the state in it is verified.
func VerifyBackup(backup io.Reader) (BackupInfo, error) {
	info, s, err := openBackup(backup)
	if err != nil {
		return info, err
	}
	defer s.Close()
	state, err := node.ReadState(s)
	if err == nil && state.IsCheckpoint() {
		return info, errCheckpointFile
	}
	if err == nil {
		_, err = io.Copy(io.Discard, s)
	}
	if err != nil {
		return info, fmt.Errorf("replica: the backup is corrupt: %w", err)
	}
	return info, nil
}
