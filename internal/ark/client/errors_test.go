package client

import (
	"errors"
	"io/fs"
	"testing"

	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

func TestReplyWithoutItsFileIsAnError(t *testing.T) {
	for _, c := range []struct {
		op    wire.Op
		reply wire.Result
		want  error
	}{
		{wire.OpOpen, wire.Result{}, errNoFile},
		{wire.OpCreate, wire.Result{}, errNoFile},
		{wire.OpCreateTemp, wire.Result{}, errNoFile},
		{wire.OpOpen, wire.Result{Error: namespace.NotFound}, fs.ErrNotExist},
		{wire.OpOpen, wire.Result{Files: []namespace.Attr{{ID: 7}}}, nil},
		{wire.OpRemove, wire.Result{}, nil},
	} {
		if err := outcome(c.op, &c.reply); !errors.Is(err, c.want) {
			t.Errorf("%v answered by %+v: %v, want %v", c.op, c.reply, err, c.want)
		}
	}
}
