package client

import (
	"errors"
	"io/fs"
	"testing"

	"gopherwood/internal/ark/namespace"
	"gopherwood/internal/ark/wire"
)

func TestReplyWithoutItsFileIsAnError(t *testing.T) {
	for _, c := range []struct {
		op    wire.Op
		reply wire.Done
		want  error
	}{
		{wire.Open, wire.Done{}, errNoFile},
		{wire.Create, wire.Done{}, errNoFile},
		{wire.Draft, wire.Done{}, errNoFile},
		{wire.Open, wire.Done{Error: namespace.NotFound}, fs.ErrNotExist},
		{wire.Open, wire.Done{Files: []namespace.Attr{{ID: 7}}}, nil},
		{wire.Remove, wire.Done{}, nil},
	} {
		if err := outcome(c.op, &c.reply); !errors.Is(err, c.want) {
			t.Errorf("%v answered by %+v: %v, want %v", c.op, c.reply, err, c.want)
		}
	}
}
