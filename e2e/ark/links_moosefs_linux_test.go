package ark

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"gopherwood/e2e/internal/lan"
)

// startMooseFS starts a master on the first host, a chunk server on each, and the mounts, with default settings.
// The master is on the LAN, without a limit.
func (l *linkLab) startMooseFS() {
	dir, master, f := l.TempDir(), l.servers[0].Address(), &fleet{T: l.T}
	write := func(name, text string) string {
		path := filepath.Join(dir, name)
		f.must(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(text+"\n"), 0o644))
		return path
	}
	serve := func(h *lan.Host, program, name string, settings ...string) *exec.Cmd {
		settings = append(settings, "WORKING_USER = root", "WORKING_GROUP = root", "NICE_LEVEL = 0",
			"DATA_PATH = "+filepath.Join(dir, name))
		return l.spawn(h, program, "-f", "-c", write(name+"/config", strings.Join(settings, "\n")), "start")
	}
	exports := write("master/exports", "* / rw,alldirs,admin,maproot=0:0")
	f.must(os.WriteFile(filepath.Join(dir, "master/metadata.mfs"), []byte("MFSM NEW"), 0o644))
	serve(l.servers[0], "mfsmaster", "master", "EXPORTS_FILENAME = "+exports)
	f.until("the master listens", func() (bool, string) {
		conn, err := l.servers[0].Dial("tcp", master+":9421", stepLimit)
		return err == nil && conn.Close() == nil, fmt.Sprint(err)
	})
	var chunkServers []*exec.Cmd
	for _, h := range l.servers {
		disk := filepath.Join(dir, h.Address(), "disk")
		f.must(os.MkdirAll(disk, 0o755))
		chunkServers = append(chunkServers, serve(h, "mfschunkserver", h.Address(), "MASTER_HOST = "+master,
			"HDD_CONF_FILENAME = "+write(h.Address()+"/disks", disk), "CSSERV_LISTEN_HOST = "+h.BridgeAddress()))
	}
	l.kill = func(i int) { f.must(chunkServers[i].Process.Kill()) }
	for _, h := range l.callers {
		m := &mount{dir: publicDir(l.T)}
		l.spawn(h, "mfsmount", "-f", "-H", master, "-o", "mfsnice=0", m.dir)
		l.Cleanup(func() { _ = unix.Unmount(m.dir, unix.MNT_DETACH) }) // the sandbox removes what stays
		f.until("MooseFS is mounted", func() (bool, string) { return m.isMounted(), "" })
		l.mounts = append(l.mounts, m.dir)
	}
	run := func(name string, args ...string) (out string) {
		l.must(l.callers[0].Enter(func() (err error) {
			out, err = runTool(l.Context(), name, args...)
			return err
		}))
		return out
	}
	run("mfssetgoal", fmt.Sprint(linkCopies), l.mounts[0])
	run("mfssettrashtime", "0", l.mounts[0])
	probe, seen := filepath.Join(l.mounts[0], "probe"), make(map[string]bool)
	f.until("all chunk servers get data", func() (bool, string) { // it also accepts writes with fewer
		_ = os.Remove(probe) // it may not exist
		if err := os.WriteFile(probe, []byte("data"), 0o644); err != nil {
			return false, err.Error()
		}
		out := run("mfsfileinfo", probe)
		for _, h := range l.servers {
			if strings.Contains(out, h.BridgeAddress()+":") {
				seen[h.Address()] = true
			}
		}
		return len(seen) == len(l.servers), out
	})
}

// spawn runs a program on a host until the test ends.
func (l *linkLab) spawn(h *lan.Host, name string, args ...string) *exec.Cmd {
	cmd := exec.Command(name, args...)
	l.must(h.Enter(cmd.Start))
	l.Cleanup(func() {
		_ = cmd.Process.Kill() // it may have been killed
		_ = cmd.Wait()
	})
	return cmd
}
