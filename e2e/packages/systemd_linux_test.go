package packages

import (
	"os"
	"strings"
	"testing"
)

// TestSystemdIsTold: a new system is left alone, an upgrade restarts a server that runs, and removing stops it. systemctl
// is a script that notes what it is told.
func TestSystemdIsTold(t *testing.T) {
	const script = "#!/bin/sh\necho \"$*\" >>/told\n"
	for kind, f := range families {
		t.Run(kind, func(t *testing.T) {
			s := debian(t)
			must(t, os.MkdirAll(s.path("/run/systemd/system"), 0o755))
			must(t, os.WriteFile(s.path("/usr/bin/systemctl"), []byte(script), 0o755))
			told := func(do func()) string {
				must(t, os.WriteFile(s.path("/told"), nil, 0o644))
				do()
				b, err := os.ReadFile(s.path("/told"))
				must(t, err)
				return string(b)
			}
			if got := told(func() { f.install(s, f.file(t, before)) }); strings.Contains(got, " start") || strings.Contains(got, "enable") {
				t.Errorf("a new package must not start or enable anything; it says\n%s", got)
			}
			if got := told(func() { f.install(s, f.file(t, made)) }); !strings.Contains(got, "try-restart gopherwood.service gopherwood-ark.service") {
				t.Errorf("an upgrade must restart a server that runs; it says\n%s", got)
			}
			if got := told(func() { f.remove(s) }); !strings.Contains(got, "gopherwood.service gopherwood-ark.service") || !strings.Contains(got, "daemon-reload") {
				t.Errorf("removing must stop the server and have systemd forget it; it says\n%s", got)
			}
		})
	}
}
