package arkfs

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
)

// openReader has a file open while that gets data of its own, and while its former data are collected.
type openReader struct {
	file handle
	node *versionNode
	past [][]byte // the contents that the file has had since it was opened
}

// keepOpen opens a file for the rest of the run. A mount must not serve what it has cached for that to a later open.
func (v *versioner) keepOpen() {
	name := v.anyFile()
	r := &openReader{file: v.open(v.anyPeer(), name, os.O_RDONLY), node: v.tree[name]}
	v.readers = append(v.readers, r)
	v.verifyFile(name)
}

// noteContents follows each change, also within a step.
func (v *versioner) noteContents() {
	for _, r := range v.readers {
		if len(r.past) == 0 || !bytes.Equal(r.past[len(r.past)-1], r.node.data) {
			r.past = append(r.past, r.node.data)
		}
	}
}

// rereadOpenFiles reads some of the open files that still have a name. A reader may see any contents since its open.
func (v *versioner) rereadOpenFiles() {
	v.noteContents()
	for _, r := range v.readers {
		names := v.tree.paths(func(n *versionNode) bool { return n == r.node })
		if len(names) == 0 || !v.OneIn(6) {
			continue
		}
		got := make([]byte, r.file.length()+1)
		n, err := r.file.ReadAt(got, 0)
		if !errors.Is(err, io.EOF) {
			v.did(err, "read the version %s, which is open", names[0])
		}
		v.Must(r.accepts(got[:n]), "wrong version of the open file "+names[0])
		v.CountSilently("check: open file")
	}
}

// accepts requires each byte to be that of some past contents, or a zero where those had ended.
func (r *openReader) accepts(got []byte) error {
	for i, b := range got {
		had := func(data []byte) bool { return i < len(data) && data[i] == b || i >= len(data) && b == 0 }
		if !slices.ContainsFunc(r.past, had) {
			return fmt.Errorf("it has never had %x at offset %d", b, i)
		}
	}
	return nil
}
