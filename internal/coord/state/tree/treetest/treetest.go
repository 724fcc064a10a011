// Package treetest makes trees with a past at ZooKeeper, and checks restored ones.
//
// Only tests import it.
package treetest

import (
	"bytes"
	"errors"
	"fmt"

	"gopherwood/internal/coord/state/tree"
	"gopherwood/zk"
)

// Source are the servers of the ZooKeeper that TakenOver takes over from.
const Source = "server.1=zk1:2888:3888"

// TakeOver are the commands with which a new tree takes over from a ZooKeeper with these server.N lines, in a raft term.
func TakeOver(source string, term uint64) ([]tree.Command, error) {
	old := tree.New(tree.Options{})
	im := old.Import(5)
	err := tree.New(tree.Options{}).Foreign(im) // the nodes that every ZooKeeper has
	sum, settled := im.Settle()
	var b bytes.Buffer
	_, written := old.View().WriteTo(&b)
	return []tree.Command{
		{Kind: tree.KindLevel, Level: tree.MaxLevel},
		{Kind: tree.KindStage, Stage: 1, Data: b.Bytes()},
		{Kind: tree.KindFollow, Term: term, Stage: 1, Offset: uint64(b.Len()), Epoch: 1, Sum: sum, Source: source},
		{Kind: tree.KindLead, Term: term, Epoch: 1},
	}, errors.Join(err, settled, written)
}

// TakenOver is a tree that has the say after a ZooKeeper, which may follow it from now on.
func TakenOver() (*tree.Tree, error) {
	commands, err := TakeOver(Source, 0)
	if err != nil {
		return nil, err
	}
	t := tree.New(tree.Options{})
	var r tree.Result
	for i := range commands {
		if t.Apply(tree.Env{}, &commands[i], &r); r.Code != zk.OK {
			return nil, fmt.Errorf("command %d: %w", commands[i].Kind, r.Code)
		}
	}
	if source, may := t.Standby(); !may || source != Source {
		return nil, fmt.Errorf("a standby of %q may follow: %v", source, may)
	}
	return t, nil
}
