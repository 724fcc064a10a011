package supervisor

import (
	"bytes"
	"fmt"
	"log"
	"strings"
	"testing"
)

func TestLineWriter(t *testing.T) {
	var out bytes.Buffer
	p := log.New(&out, "", 0)
	one, two := &lineWriter{out: p, name: "1"}, &lineWriter{out: p, name: "2"}
	for _, step := range []struct {
		w    *lineWriter
		text string
	}{
		{one, "a\nb"}, {two, "x\n"}, {one, "c\n\n"}, {two, strings.Repeat("y", maxLine)}, {two, "\n"},
	} {
		if n, err := step.w.Write([]byte(step.text)); n != len(step.text) || err != nil {
			t.Errorf("%d, %v", n, err)
		}
	}
	want := "1 | a\n2 | x\n1 | bc\n1 | \n2 | " + strings.Repeat("y", maxLine) + "\n2 | \n"
	if out.String() != want {
		t.Errorf("got %.200q", out.String())
	}
	out.Reset()
	stopping := make(chan struct{})
	close(stopping)
	last := &lineWriter{out: p, name: "1", stopping: stopping}
	fmt.Fprint(last, "time=x level=WARN msg=alone\ntime=x level=ERROR msg=broken\n")
	if out.String() != "1 | time=x level=ERROR msg=broken\n" {
		t.Errorf("while all stop: %q", out.String())
	}
}
