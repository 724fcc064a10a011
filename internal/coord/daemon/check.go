package daemon

import (
	"strings"

	"gopherwood/internal/coord/discovery/dnsd"
)

// Check returns the error that Start would return for the settings themselves. It opens no port and no file.
func Check(cfg Config) error {
	cfg.setDefaults()
	if err := cfg.Server.Check(); err != nil {
		return &SetupError{PartServer, err}
	}
	if f := &cfg.Names; len(f.Roots) > 0 && f.DNS.Port != 0 {
		if _, err := dnsd.New(dnsd.Config{Zones: strings.Split(f.Zones, ",")}); err != nil {
			return &SetupError{PartDNSZones, err}
		}
	}
	return nil
}
