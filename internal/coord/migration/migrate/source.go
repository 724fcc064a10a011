package migrate

import (
	"fmt"
	"os"

	"gopherwood/internal/coord/migration/zkdata"
	"gopherwood/internal/coord/zoocfg"
)

// A Source is one ZooKeeper server's files.
type Source struct {
	Name   string // as the user has given it
	Files  *zkdata.Files
	Voters int // of its ensemble, if it is known; else 0
}

// Open finds a ZooKeeper's files by its dataDir, or by its zoo.cfg, which may say that the log lies elsewhere.
func Open(path string) (*Source, error) {
	s := &Source{Name: path}
	info, err := os.Stat(path)
	if err != nil {
		return nil, fmt.Errorf("%w: specify the dataDir from zoo.cfg, or the zoo.cfg itself", err)
	}
	data, log := path, ""
	if !info.IsDir() {
		c, err := zoocfg.Load(path)
		if err != nil {
			return nil, err
		}
		data, log = c.DataDir, c.DataLogDir
		for _, server := range c.Servers {
			if !server.Observer {
				s.Voters++
			}
		}
	}
	if s.Files, err = zkdata.Find(data, log); err != nil {
		return nil, err
	}
	return s, nil
}
