package wire

import (
	"fmt"

	"gopherwood/internal/ark/common/codec"
)

// receiver is where a response goes.
type receiver struct {
	answer  any
	room    int             // for data
	into    []byte          // gets the data, unless there is scatter
	scatter func() [][]byte // see Link.Scatter
}

// decode decodes the record of a response, and returns the buffers that its data fill.
func (r *receiver) decode(f frame) ([][]byte, error) {
	switch {
	case f.kind == kindRefusal:
		refusal := &Refusal{}
		if err := codec.Decode(f.record, refusal); err != nil {
			return nil, errFrame
		}
		return nil, refusal
	case f.kind != kindResponse || f.data > r.room:
		return nil, errFrame
	case r.answer != nil:
		if err := codec.Decode(f.record, r.answer); err != nil {
			return nil, fmt.Errorf("%w: %w", errFrame, err)
		}
	}
	if r.scatter == nil {
		return [][]byte{r.into[:f.data]}, nil
	}
	buffers := r.scatter()
	if totalLen(buffers) != f.data {
		return nil, errFrame
	}
	return buffers, nil
}
