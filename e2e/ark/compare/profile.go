package main

import (
	"bufio"
	"context"
	"errors"
	"flag"
	"os"
	"runtime/pprof"

	"gopherwood/internal/ark/server"
	"gopherwood/replica"
)

// profile is a file that the profile of this process's processors' time goes to.
type profile struct{ file *os.File }

// into ends the present one, and begins another unless its name is empty.
func (p *profile) into(name string) (err error) {
	if p.file != nil {
		pprof.StopCPUProfile()
		err = p.file.Close()
		p.file = nil
	}
	if err != nil || name == "" {
		return err
	}
	if p.file, err = os.Create(name); err != nil {
		return err
	}
	return pprof.StartCPUProfile(p.file)
}

// profiled is `gopherwood ark serve` as a process of this program, with the same arguments. Each line of its input is
// the name of a file for its profile from then on; it ends with the input.
func profiled(args []string) error {
	var id int
	var dir, masters string
	f := flag.NewFlagSet("ark serve", flag.ContinueOnError)
	f.IntVar(&id, "id", 0, "")
	f.StringVar(&dir, "data-dir", "", "")
	f.StringVar(&masters, "masters", "", "")
	f.Int("admin-port", 0, "") // there is none
	f.String("log-level", "", "")
	if err := f.Parse(args); err != nil {
		return err
	}
	all, err := replica.ParsePeers(masters)
	if err != nil {
		return err
	}
	s, err := server.Open(server.Config{ID: uint16(id), Dir: dir, Masters: all})
	if err != nil {
		return err
	}
	err = s.Join(context.Background())
	var p profile
	names := bufio.NewScanner(os.Stdin)
	for err == nil && names.Scan() {
		err = p.into(names.Text())
	}
	return errors.Join(err, names.Err(), p.into(""), s.Close())
}
