package recovery

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"

	"gopherwood/history/change"
	"gopherwood/internal/state/tree"
	"gopherwood/replica"
)

// Summary says whose data a command has handled, and how much.
type Summary struct {
	replica.BackupInfo
	Znodes     int        `json:"znodes,omitempty"` // this and the next: of the coordination service only
	Zxid       change.Hex `json:"zxid,omitzero"`
	LeftBehind []string   `json:"left_behind,omitempty"` // what was set aside in the target, and is not in the new ensemble
}

// State is like "the state of the coordination service, ensemble 0123456789abcdef, at index 7: 5 znodes, zxid 0x4".
func (s *Summary) State() string {
	text := "the state of " + cmp.Or(ServiceName(s.Machine), "a snapshot")
	if s.Name != "" {
		text += fmt.Sprintf(" named %q", s.Name)
	}
	if s.Ensemble != "" {
		text += ", ensemble " + s.Ensemble + ","
	}
	if text += fmt.Sprintf(" at index %d", s.Index); s.Znodes > 0 {
		text += fmt.Sprintf(": %d znodes, zxid %v", s.Znodes, s.Zxid)
	}
	return text
}

// noteLeftBehind is a replica.RestoreConfig.LeftBehind that collects sentences.
func noteLeftBehind(all *[]string) func(replica.LeftBehind) {
	*all = nil
	return func(l replica.LeftBehind) { *all = append(*all, fmt.Sprintf("%q holds %s", l.Dir, l.Amount)) }
}

// DescribeLeftBehind is a warning for each of those sentences.
func DescribeLeftBehind(all []string) (text string) {
	for _, left := range all {
		text += "warning: " + left + ", which the new ensemble lacks.\n"
	}
	return text
}

// Head keeps the beginning of a backup that is written to it.
type Head struct{ bytes []byte }

// Write implements io.Writer.
func (h *Head) Write(b []byte) (int, error) {
	h.bytes = append(h.bytes, b[:min(len(b), headBytes-len(h.bytes))]...)
	return len(b), nil
}

// Summary adds the size of the tree to what the backup says of itself.
func (h *Head) Summary(info replica.BackupInfo) *Summary {
	s := &Summary{BackupInfo: info}
	_, _ = readState(bytes.NewReader(h.bytes), func(state io.Reader) error { // other services have no tree
		if zxid, znodes, err := tree.SnapshotHead(state); err == nil {
			s.Zxid, s.Znodes = change.Hex(zxid), znodes
		}
		return errors.ErrUnsupported // the rest is not there
	})
	return s
}
