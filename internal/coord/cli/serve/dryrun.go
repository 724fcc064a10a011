package serve

import (
	"fmt"
	"io"

	"gopherwood/internal/coord/daemon"
)

// dryRun reads what a start would read, except the data directory, and opens no port.
func (s *settings) dryRun(out io.Writer) error {
	log, err := s.logger()
	if err != nil {
		return err
	}
	config, err := s.load(log)
	defer closeCertificates(&config)
	if err != nil {
		return err
	}
	if err := daemon.Check(config); err != nil {
		return s.explain(err)
	}
	_, err = fmt.Fprintln(out, "the configuration is valid")
	return err
}
