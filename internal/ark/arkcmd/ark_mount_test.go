package arkcmd

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"
)

// TestMountOptionsReachTheBackground: flags override options, and the spawned process ends up with the same settings.
func TestMountOptionsReachTheBackground(t *testing.T) {
	args := strings.Fields("--background --read-only -o rw,allow_other,noexec,memory=1.5GiB,cache_timeout=0,timeout=5s," +
		"log_file=/l,log_level=warn,tls_cert=/c,tls_key=/k,tls_ca=/a,debug_address=[::1]:6060 -- -dir")
	for _, spawned := range []bool{false, true} {
		cmd, m := newArkMountCmd()
		if err := cmd.ParseFlags(args); err != nil {
			t.Fatal(err)
		}
		if err := m.check(cmd.Flags()); err != nil {
			t.Fatal(err)
		}
		if !m.readOnly || !m.allowOther || m.memory != 1536<<20 || m.cacheTimeout != 0 || m.timeout != 5*time.Second ||
			m.tls.Key != "/k" || !slices.Equal(m.kernelFlags, []string{"noexec"}) || m.spawned != spawned {
			t.Errorf("%q: %+v", args, m)
		}
		args = spawnArgs(cmd.Flags(), cmd.Flags().Arg(0))[2:]
	}
}

func TestMountHelper(t *testing.T) {
	commands := func() []*cobra.Command { return []*cobra.Command{{Use: "get"}} }
	for line, want := range map[string]string{
		"/sbin/mount.ark a:7400 /mnt -f -o ro,_netdev":           "",
		"/sbin/mount.ark a:7400 /mnt -f -o memory=1MiB":          "use 64MiB to 1TiB",
		"/sbin/mount.ark a:7400 /mnt -f -o memory=512":           "use a number and a unit",
		"/sbin/mount.ark a:7400 /mnt -f -o cache_timeout=-1s":    "out of range",
		"/sbin/mount.ark a:7400 /mnt -f -o tls_cert=/c":          "TLS needs both",
		"/sbin/mount.ark a:7400 /mnt -f -o debug_address=[::]:1": "not a loopback address",
		"/sbin/mount.ark a:7400:/dir /mnt -f":                    "invalid address",
		"/sbin/mount.ark":                                        "usage:",
		"gopherwood a:7400 /mnt -o bogus":                        `unknown mount option "bogus"`,
	} {
		var stderr strings.Builder
		code, called := MountHelper(strings.Fields(line), commands, &stderr)
		if !called || want == "" && code != 0 || want != "" && code != mountExitUsage || !strings.Contains(stderr.String(), want) {
			t.Errorf("%s: exit code %d, %q; want %q", line, code, stderr.String(), want)
		}
	}
	if _, called := MountHelper(strings.Fields("gopherwood get /a -o bogus"), commands, new(strings.Builder)); called {
		t.Error("a command is taken for a server")
	}
}
