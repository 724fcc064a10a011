package cliutil

import (
	"log/slog"
	"slices"
	"strings"
)

// unitVariable is read by gopherwood.service, from the file /etc/default/gopherwood.
const unitVariable = "GOPHERWOOD_ARGS"

// WarnOfVariables names those in the environment of a service that begin like ours and that nobody reads: a misspelt
// one would else do nothing, silently. Who is no service has the environment of a person or a test.
func WarnOfVariables(environ []string, log *slog.Logger) {
	isService := slices.ContainsFunc(environ, func(v string) bool { return strings.HasPrefix(v, "NOTIFY_SOCKET=") })
	known := []string{unitVariable, ServerVariable, AdminVariable, AuthVariable, PasswordVariable, tlsCAVariable, tlsCertVariable, tlsKeyVariable, tlsPasswordVariable}
	for _, v := range environ {
		name, _, _ := strings.Cut(v, "=")
		if isService && strings.HasPrefix(name, "GOPHERWOOD_") && !slices.Contains(known, name) {
			log.Warn(name + " does nothing; the variable for more arguments of \"gopherwood serve\" is " + unitVariable)
		}
	}
}

const (
	// ArkVariable has the masters' addresses.
	ArkVariable      = "GOPHERWOOD_ARK"
	AdminVariable    = "GOPHERWOOD_ADMIN"
	ServerVariable   = "GOPHERWOOD_SERVER"
	AuthVariable     = "GOPHERWOOD_AUTH"
	PasswordVariable = "GOPHERWOOD_SASL_PASSWORD"
)
