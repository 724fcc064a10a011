package mount

import (
	"fmt"
	"strings"
	"testing"
)

func TestParseOptions(t *testing.T) {
	for list, want := range map[string]string{
		"": "{[] []}",
		"defaults,noauto,nofail,_netdev,user=ann,x-systemd.automount,X-mount.mkdir=0755,relatime,,": "{[] []}",
		`x-note="a,b",noexec,suid,noatime`: "{[noexec suid noatime] []}",
		"rw,ro,allow_other":                "{[] [{read-only false} {read-only true} {allow-other true}]}",
		"cache_timeout=0,tls-ca=/a-b=c":    "{[] [{cache-timeout 0} {tls-ca /a-b=c}]}",
		"ro,memroy=1GiB": `unknown mount option "memroy=1GiB"; ` +
			"Ark's options are ro, allow_other, cache_timeout",
		"defer_changes,ro": "{[] [{read-only true}]}",
		"memory":           `mount option "memory" needs a value, as in memory=1GiB`,
		"allow_other=0":    `mount option "allow_other" takes no value`,
		"remount,ro":       `mount option "remount" is not supported`,
	} {
		o, err := ParseOptions(list)
		if got := outcome(o, err); !strings.HasPrefix(got, want) {
			t.Errorf("%s: got %s, want %s", list, got, want)
		}
	}
}

func TestParseCall(t *testing.T) {
	for args, want := range map[string]string{
		"a,b /mnt -o rw,bogus -t ark": "{a,b /mnt rw,bogus false false}",
		"a /mnt -s -n -o bogus,ro":    "{a /mnt ro false false}",
		"-fv -oro a /mnt -o noexec":   "{a /mnt ro,noexec true true}",
		"a":                           "usage: mount.ark",
		"a /mnt -o":                   `unexpected argument "-o"`,
		"a /mnt -x":                   `unexpected argument "-x"`,
		"a /mnt -N /proc/1/ns/mnt":    "-N is not supported",
	} {
		c, err := ParseCall(strings.Fields(args))
		if got := outcome(c, err); !strings.HasPrefix(got, want) {
			t.Errorf("%s: got %s, want %s", args, got, want)
		}
	}
}

func TestParseFuseCall(t *testing.T) {
	c, ok := ParseFuseCall([]string{"a:7400", "/mnt", "-o", "rw,noexec,dev,suid"})
	if want := (Call{Source: "a:7400", Dir: "/mnt", Options: "rw,noexec"}); !ok || c != want {
		t.Errorf("got %+v, %v", c, ok)
	}
	for _, args := range []string{"", "ark mount -o ro", "--help /mnt -o ro", "set /a b c"} {
		if _, ok := ParseFuseCall(strings.Fields(args)); ok {
			t.Errorf("%q is taken for a call of mount.fuse3", args)
		}
	}
}

func outcome(v any, err error) string {
	if err != nil {
		return err.Error()
	}
	return fmt.Sprint(v)
}
