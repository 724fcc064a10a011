package namespace

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"

	"gopherwood/internal/ark/common/codec"
	"gopherwood/internal/ark/common/database/databasetest"
)

func TestDumpReplacesATree(t *testing.T) {
	r, tree, other := rand.New(rand.NewPCG(1, 4)), newTree(t), newTree(t)
	for range 1000 {
		changeAnything(r, tree)
		changeAnything(r, other)
	}
	for i := range 3 { // several blocks
		is(t, XattrsOf(tree).Set(1, Xattr{makeFile(tree, fmt.Sprint(i)), "a", strings.Repeat("v", dumpBlockBytes)}), nil)
	}
	save(t, other)
	before, data := parts(other), dump(t, tree)
	loaded, err := LoadDump(other.store.DB(), codec.NewReader(bytes.NewReader(data)))
	is(t, err, nil)
	recount(t, released(t, loaded))
	if !reflect.DeepEqual(parts(loaded), parts(tree)) || !bytes.Equal(dump(t, loaded), data) {
		t.Error("the loaded tree differs")
	}
	if !reflect.DeepEqual(parts(other), before) {
		t.Error("a reader of the replaced tree sees a change")
	}
	if _, err := LoadDump(other.store.DB(), codec.NewReader(bytes.NewReader(data[:len(data)-1]))); err == nil {
		t.Error("a dump without its end is loaded")
	}
}

func TestMalformedDumpBlocks(t *testing.T) {
	db := databasetest.Open(t)
	for name, block := range map[string]string{
		"lengths cut off":  "\x00\x01",
		"nothing to share": "\x01\x01\x00i",
		"key too long":     "\x00\x02\x00i",
		"value too long":   "\x00\x01\x01i",
		"empty key":        "\x00\x00\x00",
		"another's key":    "\x00\x01\x00M",
	} {
		if err := addBlock(db.NewBatch(), []byte(block)); !errors.Is(err, errDump) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestFailedDatabaseIsNotDumped(t *testing.T) {
	tree := newTree(t)
	tree.fail(io.ErrClosedPipe)
	if err := tree.Dump(&codec.Writer{W: io.Discard}); !errors.Is(err, io.ErrClosedPipe) {
		t.Error(err)
	}
}
