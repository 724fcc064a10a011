package recovery

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"

	"gopherwood/internal/cluster/machine"
	"gopherwood/internal/engine/datadir"
	"gopherwood/internal/engine/offline"
)

// Summary says whose data a command has handled, and how much.
type Summary struct {
	offline.BackupInfo
	Znodes     int      `json:"znodes,omitempty"` // this and the next: of the coordination service only
	Zxid       string   `json:"zxid,omitempty"`
	LeftBehind []string `json:"left_behind,omitempty"` // what was set aside in the target, and is not in the new ensemble
}

// State is like "the state of the coordination service, ensemble 0123456789abcdef, at index 7: 5 znodes, zxid 0x4".
func (s *Summary) State() string {
	text := "the state of " + cmp.Or(machine.Title(s.Machine), "a snapshot")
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

// noteLeftBehind is an offline.RestoreConfig.LeftBehind that collects sentences.
func noteLeftBehind(all *[]string) func(datadir.LeftBehind) {
	*all = nil
	return func(l datadir.LeftBehind) { *all = append(*all, fmt.Sprintf("%q holds %s", l.Dir, l.Amount)) }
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

// Summary adds what the services find in the state to what the backup says of itself.
func (h *Head) Summary(info offline.BackupInfo, services []Service) *Summary {
	s := &Summary{BackupInfo: info}
	for _, service := range services {
		if service.Describe == nil {
			continue
		}
		_, _ = ReadState(bytes.NewReader(h.bytes), func(_ offline.BackupInfo, state io.Reader) error {
			service.Describe(state, s)
			return errors.ErrUnsupported // the rest is not there
		})
	}
	return s
}

// ReadState verifies a backup, and passes its state to read.
func ReadState(backup io.Reader, read func(offline.BackupInfo, io.Reader) error) (offline.BackupInfo, error) {
	c := (&Options{DryRun: true}).Config()
	c.Change = func(info offline.BackupInfo, state io.Reader, _ io.Writer) error { return read(info, state) }
	info, err := offline.Restore(c, backup)
	if cause := errors.Unwrap(err); cause != nil { // nothing is being restored
		err = cause
	}
	return info, err
}
