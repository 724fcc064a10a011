package serve

import (
	"log/slog"
	"os"

	"gopherwood/internal/coord/zoocfg"
	"gopherwood/internal/platform/cliutil"
)

// explainKeys names the lines of the configuration file, and the system properties of the environment, that do nothing or
// something else than they say. Only what somebody should change is a warning.
func (s *settings) explainKeys(log *slog.Logger) {
	cliutil.WarnOfVariables(os.Environ(), log)
	f := s.file
	for _, text := range f.Warnings {
		log.Warn(text)
	}
	for _, mistake := range []error{f.Secure.Mistake, f.Secure.QuorumMistake} {
		if mistake != nil {
			log.Warn("invalid TLS setting, fatal if TLS is enabled: " + mistake.Error())
		}
	}
	for _, key := range f.Unknown {
		log.Warn(key+" is an unknown key and is ignored (ZooKeeper would set it as a system property); correct or remove it", "key", key)
	}
	for _, key := range f.Ignored {
		why, remedy := zoocfg.Why(key)
		if remedy {
			log.Warn(why, "key", key)
		} else {
			log.Info(why, "key", key)
		}
	}
	if len(f.Properties) > 0 {
		log.Info("ignoring these system properties (-D) from the environment", "properties", f.Properties)
	}
}
