package quorumauth

import (
	"errors"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"gopherwood/internal/coord/sasl"
)

// TestLoginRefused: the error has a remedy if the server accepts no logins, or rejects ours.
func TestLoginRefused(t *testing.T) {
	challenge := packet(authInProgress, []byte(`realm="zk-quorum-sasl-md5",nonce="n",charset=utf-8,algorithm=md5-sess`))
	for name, tt := range map[string]struct {
		answer []byte // to the first packet
		more   bool   // it gets another one
		want   string
	}{
		"closed at once":  {nil, false, "do not use quorum SASL,"},
		"another answer":  {make([]byte, authHeader), false, "do not use quorum SASL,"},
		"a long answer":   {append(packet(authInProgress, nil)[:authHeader-4], 0x7f, 0, 0, 0), false, "do not use quorum SASL,"},
		"refused":         {challenge, true, `does not accept the user "bob"`},
		"not a challenge": {packet(authInProgress, []byte("x")), false, "malformed"},
	} {
		ours, theirs := net.Pipe()
		go func() {
			defer theirs.Close()
			if _, _, err := read(theirs); err != nil {
				t.Errorf("%s: %v", name, err)
			}
			_, _ = theirs.Write(tt.answer) // the other side may have closed
			if tt.more {
				_, answer, err := read(theirs)
				if err != nil || !strings.Contains(string(answer), `digest-uri="zookeeper-quorum/zk-quorum-sasl-md5"`) {
					t.Errorf("%s: %q, %v", name, answer, err)
				}
			}
		}()
		err := Login(ours, "bob", "secret", time.Second)
		if err == nil || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%s: %v", name, err)
		}
		ours.Close()
	}
}

// TestCheck accepts a server that knows the password, and refuses one that does not.
func TestCheck(t *testing.T) {
	users, err := sasl.QuorumDigest(&sasl.Login{Options: map[string]string{"user_bob": "secret"}})
	if err != nil {
		t.Fatal(err)
	}
	for password, want := range map[string]error{"secret": nil, "other": sasl.ErrRefused} {
		ours, theirs := net.Pipe()
		proved := make(chan error, 1)
		go func() { proved <- Login(theirs, "bob", password, time.Second) }()
		if err := Check(ours, ours, users); !errors.Is(err, want) {
			t.Errorf("%s: %v, want %v", password, err, want)
		}
		if err := <-proved; (err == nil) != (want == nil) {
			t.Errorf("%s: the other side says %v", password, err)
		}
	}
	if err := Check(io.Discard, strings.NewReader("0000000000000000"), users); err == nil || !strings.Contains(err.Error(), "did not complete authentication:") {
		t.Errorf("without a login: %v", err)
	}
}
