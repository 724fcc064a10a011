package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"

	arkbench "gopherwood/internal/ark/bench"
)

// Chunk servers refuse a master in 127.0.0.0/8, so the sandbox's loopback interface also gets a documentation address.
const mooseAddress = "192.0.2.1"

func (b *bench) startMoose(ctx context.Context) error {
	s := b.stage
	if _, err := s.run(ctx, nil, "ip", "address", "add", mooseAddress+"/32", "dev", "lo"); err != nil {
		return err
	}
	if err := startMooseMaster(ctx, s); err != nil {
		return err
	}
	for i := range copies {
		name := fmt.Sprint("chunkserver-", i+1)
		disk, disks := filepath.Join(s.dir, name, "chunks"), filepath.Join(s.dir, name+".disks")
		if err := errors.Join(os.MkdirAll(disk, 0o755), os.WriteFile(disks, []byte(disk+"\n"), 0o644)); err != nil {
			return err
		}
		err := startMooseServer(s, name, []string{"mfschunkserver"},
			"HDD_CONF_FILENAME = "+disks, "MASTER_HOST = "+mooseAddress, fmt.Sprint("CSSERV_LISTEN_PORT = ", 9431+i))
		if err != nil {
			return err
		}
	}
	err := b.mountTwice(ctx, func(m *mount) {
		m.command = []string{"mfsmount", "-f", "-H", mooseAddress, "-o", "mfsnice=0", m.dir}
	})
	if err != nil {
		return err
	}
	for _, setting := range [][2]string{{"mfssetgoal", fmt.Sprint(copies)}, {"mfssettrashtime", "0"}} {
		if _, err := s.run(ctx, nil, setting[0], setting[1], b.writer); err != nil {
			return err
		}
	}
	return retry(ctx, func() error { return checkMooseCopies(ctx, s, filepath.Join(b.writer, "copies")) })
}

func startMooseMaster(ctx context.Context, s *stage) error {
	dir, exports := filepath.Join(s.dir, "master"), filepath.Join(s.dir, "exports")
	if !exists(dir) {
		err := errors.Join(
			os.Mkdir(dir, 0o755),
			os.WriteFile(filepath.Join(dir, "metadata.mfs"), []byte("MFSM NEW"), 0o644),
			os.WriteFile(exports, []byte("* / rw,alldirs,admin,maproot=0:0\n"), 0o644),
		)
		if err != nil {
			return err
		}
	}
	if err := startMooseServer(s, "master", []string{"mfsmaster", "-a"}, "EXPORTS_FILENAME = "+exports); err != nil {
		return err
	}
	return retry(ctx, func() error { // a chunk server that finds no master waits five seconds
		conn, err := net.Dial("tcp", mooseAddress+":9421")
		if err != nil {
			return err
		}
		return conn.Close()
	})
}

// startMooseServer starts a server in the foreground, with the same priority as the other systems.
func startMooseServer(s *stage, name string, command []string, settings ...string) error {
	settings = append(settings, "WORKING_USER = root", "WORKING_GROUP = root", "NICE_LEVEL = 0",
		"DATA_PATH = "+filepath.Join(s.dir, name))
	config := filepath.Join(s.dir, name+".cfg")
	if err := os.WriteFile(config, []byte(strings.Join(settings, "\n")+"\n"), 0o644); err != nil {
		return err
	}
	return s.start(name, command[0], append(command[1:], "-f", "-c", config, "start")...)
}

// checkMooseCopies fails until a new file gets all its copies: MooseFS also accepts writes with fewer chunk servers.
func checkMooseCopies(ctx context.Context, s *stage, path string) error {
	if err := os.WriteFile(path, arkbench.Expected(0, 0, pageBytes), 0o644); err != nil {
		return err
	}
	out, err := s.run(ctx, nil, "mfsfileinfo", path)
	if err == nil && !strings.Contains(out, fmt.Sprint("copy ", copies)) {
		err = fmt.Errorf("a new file has fewer than %d copies: %s", copies, out)
	}
	return errors.Join(err, os.Remove(path))
}
