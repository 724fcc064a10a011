package systemd

import (
	"strconv"
	"strings"
	"time"
)

// writerUnit appends the time to a file in Ark ten times a second, and records on the local disk what was synced.
const writerUnit = `[Unit]
RequiresMountsFor=/mnt/ark
[Service]
ExecStart=sh /root/writer
ExecStop=sh -c 'echo goodbye | dd of=/mnt/ark/last conv=fsync'
TimeoutStopSec=20
[Install]
WantedBy=multi-user.target
`

const writerScript = `while :; do
	now=$(date +%s%N)
	if echo $now | dd of=/mnt/ark/log oflag=append conv=notrunc,fsync; then echo $now >>/root/synced; else echo $now >>/root/failed; fi 2>/root/said
	sleep 0.1
done
`

// writer is an application that uses an fstab mount.
type writer struct {
	m       *machine
	checked int // records
}

// startWriter adds the manual's line to fstab, for these servers, and starts the application.
func (m *machine) startWriter(servers string) *writer {
	m.Helper()
	line := strings.Replace(blocks(m.T, "ark/mount.md", "## Mount at boot", 1)[0], "a:7400,b:7400,c:7400", servers, 1)
	m.feed(line, "cat >>/etc/fstab; mkdir /mnt/ark; systemctl daemon-reload")
	m.feed(writerScript, "cat >writer; touch synced failed")
	m.feed(writerUnit, "cat >/etc/systemd/system/writer.service; systemctl enable --now writer")
	m.until("test -s synced")
	return &writer{m: m}
}

// check waits for another write. It fails the test if a write has failed or is missing, and logs the longest pause.
func (w *writer) check(operation string) {
	w.m.Helper()
	w.m.until(`test "$(tail -n 1 synced)" -gt ` + strconv.FormatInt(time.Now().UnixNano(), 10))
	w.m.run("cat failed", `\A\z`)
	synced := strings.Fields(w.m.run("cat synced"))
	stored := w.m.run("gopherwood ark cat /log")
	var longest, last int64
	for i, record := range synced {
		if !strings.Contains(stored, record+"\n") {
			w.m.Fatalf("%s: the synced record %s is missing", operation, record)
		}
		at, err := strconv.ParseInt(record, 10, 64)
		must(w.m, err)
		if i > 0 && i >= w.checked {
			longest = max(longest, at-last)
		}
		last = at
	}
	w.checked = len(synced)
	w.m.Logf("%s: Ark's longest write pause %.1f s, %d writes so far", operation, time.Duration(longest).Seconds(), len(synced))
}
