package fsm

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"gopherwood/internal/engine/node"
	"gopherwood/internal/platform/member"
)

// CommandID names a command in the log. It is the same on all members, and says nothing of the command's contents.
type CommandID struct {
	Index  uint64 // of its entry
	Server uint16 // that has proposed it
	Number uint64 // among the commands of that server since its start
	Tag    uint16 // of the ensemble. A recovery can renumber commands, so it refuses the IDs from before another one
}

// IDOf returns the ID of a command in an ensemble.
func IDOf(c *node.Command, ensemble uint64) CommandID {
	return CommandID{c.Index, c.Origin.Server(), c.Number, TagOf(ensemble)}
}

// TagOf folds an ensemble's ID into the 16 bits that a CommandID has of it.
func TagOf(ensemble uint64) uint16 {
	return uint16(ensemble ^ ensemble>>16 ^ ensemble>>32 ^ ensemble>>48)
}

// String returns the form INDEX:SERVER:NUMBER:TAG.
func (id CommandID) String() string {
	return fmt.Sprintf("%d:%d:%d:%04x", id.Index, member.Number(id.Server), id.Number, id.Tag)
}

// MarshalText implements encoding.TextMarshaler.
func (id CommandID) MarshalText() ([]byte, error) { return []byte(id.String()), nil }

// UnmarshalText reads what String returns.
func (id *CommandID) UnmarshalText(text []byte) error {
	if parts := strings.Split(string(text), ":"); len(parts) == 4 {
		index, indexErr := strconv.ParseUint(parts[0], 10, 64)
		server, ok := member.ParseNumber(parts[1])
		number, numberErr := strconv.ParseUint(parts[2], 10, 64)
		tag, tagErr := strconv.ParseUint(parts[3], 16, 16)
		if ok && errors.Join(indexErr, numberErr, tagErr) == nil {
			*id = CommandID{index, member.Inside(server), number, uint16(tag)}
			return nil
		}
	}
	return fmt.Errorf("a command's ID looks like 1042:2:57:9f3a, as in the server's log, not %q", text)
}

// Remedy is for a command that cannot be applied. Commands may hold secrets, so no message has their data.
func Remedy(id CommandID) string {
	return fmt.Sprintf("the command is in the log and is applied again at the next start, "+
		"so fix or upgrade the state machine. "+
		`To see the command, run "gopherwood cluster log dump --data-dir DIR --command %v". If it stops every member `+
		`and there is no fix, "gopherwood cluster recover --help" says how to rebuild the ensemble without it`, id)
}
