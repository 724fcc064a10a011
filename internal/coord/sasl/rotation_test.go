package sasl

import (
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/xdg-go/scram"
)

// linesOf is what sasl-user prints for bob.
func linesOf(t *testing.T, password string) string {
	text, err := Lines("bob", password)
	if err != nil {
		t.Fatal(err)
	}
	return text
}

// saltedLinesOf is what 0.5.0 printed for bob, with a salt that it drew at random.
func saltedLinesOf(t *testing.T, password string) string {
	salt := fmt.Sprintf("%16s", password)
	factors := scram.KeyFactors{Salt: salt, Iters: minIterations}
	v, err := scramClient("", password).GetStoredCredentialsWithError(factors)
	if err != nil {
		t.Fatal(err)
	}
	digestLine, _, _ := strings.Cut(linesOf(t, password), "\n")
	b64 := base64.StdEncoding.EncodeToString
	return fmt.Sprintf("%s\nbob scram-sha-256 %d:%s:%s:%s\n",
		digestLine, v.Iters, b64([]byte(salt)), b64(v.StoredKey), b64(v.ServerKey))
}

func usersOf(t *testing.T, file string) *Users {
	t.Helper()
	u := NewUsers()
	if err := u.ReadFile(file); err != nil {
		t.Fatal(err)
	}
	return u
}

// logIn reports whether bob gets in, and with which password.
func logIn(t *testing.T, u *Users, mechanism, password string) (Password, bool) {
	t.Helper()
	c, err := NewClient(mechanism, "bob", password)
	if err != nil {
		t.Fatal(err)
	}
	x := NewExchange(u.Mechanisms())
	user, err := talk(t, x, c)
	if err != nil && !errors.Is(err, ErrRefused) || (err == nil) != (user == "bob" && c.Done()) {
		t.Fatalf("%s with %s: user %q, %v", mechanism, password, user, err)
	}
	return x.Password, err == nil
}

func TestTwoPasswords(t *testing.T) {
	one, two := linesOf(t, "one"), linesOf(t, "two")
	saltedOne, saltedTwo, saltedThree := saltedLinesOf(t, "one"), saltedLinesOf(t, "two"), saltedLinesOf(t, "three")
	for name, c := range map[string]struct {
		file          string
		digest, scram string // the passwords that log in
		rotating      bool
	}{
		"one":                {one, "one", "one", false},
		"two":                {one + two, "one two", "one two", true},
		"in the clear":       {"bob plain one\nbob plain two\n", "two", "two", false},
		"of both kinds":      {"bob plain one\n" + two, "one two", "one two", true},
		"the same twice":     {one + one + "bob plain one\n", "one", "one", false},
		"of 0.5.0":           {saltedOne, "one", "one", false},
		"revoked by 0.5.0":   {saltedOne + saltedTwo, "two", "two", false},
		"twice revoked":      {saltedOne + saltedTwo + saltedThree, "three", "three", false},
		"plain and revoked":  {"bob plain one\n" + saltedTwo, "two", "two", false},
		"a new one on 0.5.0": {saltedOne + two, "one two", "one", true},
	} {
		t.Run(name, func(t *testing.T) {
			u := usersOf(t, c.file)
			for mechanism, want := range map[string]string{"DIGEST-MD5": c.digest, nameSCRAM: c.scram} {
				got := slices.DeleteFunc([]string{"one", "two", "three"}, func(password string) bool {
					_, ok := logIn(t, u, mechanism, password)
					return !ok
				})
				if strings.Join(got, " ") != want {
					t.Errorf("%s admits %q, want %q", mechanism, got, want)
				}
			}
			rotating, withoutSCRAM := u.Rotating()
			if (rotating != nil) != c.rotating || (withoutSCRAM != nil) != (c.digest != c.scram) {
				t.Errorf("%q are rotating, %q without SCRAM", rotating, withoutSCRAM)
			}
		})
	}
}

func TestThirdPasswordIsRefused(t *testing.T) {
	for _, file := range []string{
		linesOf(t, "one") + linesOf(t, "two") + linesOf(t, "three"), "bob plain one\n" + linesOf(t, "two") + linesOf(t, "three"),
	} {
		err := NewUsers().ReadFile(file)
		if err == nil || !strings.Contains(err.Error(), "remove the oldest") || strings.Contains(err.Error(), "three") {
			t.Errorf("%v", err)
		}
	}
}

// A login is judged by the users of now, which may have been read again since.
func TestOldPasswordIsRecognized(t *testing.T) {
	before, during := usersOf(t, linesOf(t, "one")), usersOf(t, linesOf(t, "one")+linesOf(t, "two"))
	after := usersOf(t, linesOf(t, "two"))
	for _, mechanism := range []string{"DIGEST-MD5", nameSCRAM} {
		early, _ := logIn(t, before, mechanism, "one")
		late, _ := logIn(t, during, mechanism, "one")
		moved, _ := logIn(t, during, mechanism, "two")
		for i, c := range []struct {
			login Password
			users *Users
			want  bool
		}{
			{early, before, false}, {early, during, true}, {late, during, true}, {late, after, true},
			{moved, during, false}, {moved, after, false}, {moved, usersOf(t, "ann plain two\n"), true},
			{Password{}, during, false},
		} {
			if got := c.login.IsOld(c.users.Mechanisms()); got != c.want {
				t.Errorf("%s, case %d: %v", mechanism, i, got)
			}
		}
	}
}
