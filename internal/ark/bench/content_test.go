package bench

import (
	"bytes"
	"errors"
	"io"
	"testing"
)

func page(file int, off int64) []byte { return Expected(file, off, PageBytes) }

func TestContent(t *testing.T) {
	const size = 3*Period + 5 // the data repeat more than once
	all, err := io.ReadAll(&content{file: 2, end: size})
	if err != nil || len(all) != size {
		t.Fatalf("%d bytes, %v, want %d", len(all), err, size)
	}
	for _, off := range []int64{0, 7 * PageBytes, Period - PageBytes, 2 * Period} {
		if !bytes.Equal(page(2, off), all[off:off+PageBytes]) {
			t.Errorf("the page at %d is another one in the file", off)
		}
	}
	for _, off := range []int64{0, Period - 3*PageBytes} {
		block := all[off : off+BlockBytes]
		if Verify(2, off, block) != nil || !errors.Is(Verify(1, off, block), ErrMismatch) {
			t.Errorf("the block at %d is not recognized as file 2's alone", off)
		}
	}
	for _, piece := range []int{100, PageBytes, 1 << 20, size} {
		check := &content{file: 2, end: size}
		_, err := io.CopyBuffer(check, struct{ io.Reader }{bytes.NewReader(all)}, make([]byte, piece))
		if err != nil || check.at != size {
			t.Errorf("in pieces of %d bytes: %v after %d", piece, err, check.at)
		}
	}
}

func TestContentNoticesOtherData(t *testing.T) {
	right := page(0, 0)
	for what, data := range map[string][]byte{
		"another file":   page(1, 0),
		"another place":  page(0, PageBytes),
		"a damaged byte": append(bytes.Clone(right[:PageBytes-1]), right[PageBytes-1]^1),
		"more than all":  append(bytes.Clone(right), 0),
	} {
		if _, err := (&content{end: PageBytes}).Write(data); !errors.Is(err, ErrMismatch) {
			t.Errorf("%s: %v", what, err)
		}
	}
}
