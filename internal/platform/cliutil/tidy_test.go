package cliutil

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strings"
	"testing"

	"gopherwood/client"
	"gopherwood/zk"
)

func TestExplainKeepsUsersText(t *testing.T) {
	for _, path := range []string{"/spark", "/zk", "/a: zk: b", "/two  spaces", "/context deadline exceeded", "/a$1", "/admin"} {
		if got, want := Explain(&client.Error{Op: "get", Path: path, Cause: zk.ErrNoNode}), "get "+path+": node does not exist"; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	for want, err := range map[string]error{
		"open replica: file does not exist":    &fs.PathError{Op: "open", Path: "replica", Err: fs.ErrNotExist},
		`restore: "ark:  x" is wrong; so is b`: fmt.Errorf("replica: restore: raftlog: %q is wrong; zk: so is b", "ark:  x"),
		"one two":                              errors.Join(errors.New("ark: one"), errors.New("ark: two")),
		`bookmark: \x1b[7m`:                    errors.New("bookmark: \x1b[7m"),
		`get /a\nb: node does not exist`:       &client.Error{Op: "get", Path: "/a\nb", Cause: zk.ErrNoNode},
	} {
		if got := Explain(err); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestEmitEscapes(t *testing.T) {
	var b strings.Builder
	err := Emit(&b, false, nil, func(w io.Writer) error {
		_, err := io.WriteString(w, "a\x1b[7m\u009b\u202e\r\t\"ü\\\xff\n")
		return err
	})
	if want := `a\x1b[7m\u009b\u202e\r` + "\t\"ü\\\xff\n"; err != nil || b.String() != want {
		t.Errorf("got %q, %v, want %q", b.String(), err, want)
	}
}
