package main

import (
	"bytes"
	"encoding/json"
	"fmt"
)

// command is what is replicated: a line of JSON followed by the memo. The journal stores the same bytes.
type command struct {
	Op string `json:"op"`
	// Since is the ledger version that introduced Op. It lets a release refuse an operation that it does not know.
	Since uint64 `json:"since"`
	// Client and Seq identify a request across retries.
	Client uint64 `json:"client,omitempty"`
	Seq    uint64 `json:"seq,omitempty"`

	Account string `json:"account,omitempty"`
	To      string `json:"to,omitempty"`
	Amount  uint64 `json:"amount,omitempty"`
	Version uint64 `json:"version,omitempty"` // the target of an upgrade
	Memo    []byte `json:"-"`
}

func (c *command) encode() []byte {
	return append(append(marshal(c), '\n'), c.Memo...)
}

// decodeCommand returns a command whose Memo points into data.
func decodeCommand(data []byte) (*command, error) {
	head, memo, _ := bytes.Cut(data, []byte{'\n'})
	c := &command{Memo: memo}
	if err := json.Unmarshal(head, c); err != nil {
		return nil, fmt.Errorf("decode command: %w", err)
	}
	return c, nil
}

// reply is the result of a command. A refusal is a result like any other: every member computes the same one.
type reply struct {
	Refused refusal `json:"refused,omitempty"`
	Client  uint64  `json:"client,omitempty"`
	Entry   uint64  `json:"entry,omitempty"`
	Balance *uint64 `json:"balance,omitempty"`
	Version uint64  `json:"version,omitempty"`
}

// refusal says why a command moved no money.
type refusal string

const (
	insufficientFunds refusal = "insufficient funds"
	balanceOverflow   refusal = "balance overflow"
	unknownClient     refusal = "unknown client"
	staleSequence     refusal = "stale sequence number"
	notEnabled        refusal = "operation not enabled"
)

// marshal encodes the structs of this package, which cannot fail.
func marshal(v any) []byte {
	b, err := json.Marshal(v)
	if err != nil {
		panic(err)
	}
	return b
}
