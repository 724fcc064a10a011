package cliutil

import (
	"log/slog"
	"slices"
	"strconv"
	"strings"
)

// unitVariable is read by gopherwood.service, from the file /etc/default/gopherwood.
const unitVariable = "GOPHERWOOD_ARGS"

// WarnOfVariables names those in the environment of a service that begin like ours and that nobody reads: a misspelt
// one would else do nothing, silently. Who is no service has the environment of a person or a test.
func WarnOfVariables(environ []string, log *slog.Logger) {
	isService := slices.ContainsFunc(environ, func(v string) bool { return strings.HasPrefix(v, "NOTIFY_SOCKET=") })
	for _, v := range environ {
		name, _, _ := strings.Cut(v, "=")
		known := slices.ContainsFunc(Variables(), func(k Variable) bool { return k.Name == name })
		if isService && strings.HasPrefix(name, "GOPHERWOOD_") && !known {
			log.Warn(name + " is ignored; additional flags for \"gopherwood serve\" go in " + unitVariable)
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

// Variable describes an environment variable for the reference documentation.
type Variable struct{ Name, Flag, Text string }

// Variables are those that the commands read or set.
func Variables() []Variable {
	return []Variable{
		{ServerVariable, "server", "Connection string for the client commands. Default: " + DefaultServer + "."},
		{AdminVariable, "admin", "Admin addresses for cluster, migrate and top. Default: " + DefaultAdmin + ". The history commands try them too."},
		{ArkVariable, "servers", "Metadata servers for the ark commands. Default: 127.0.0.1:" + strconv.Itoa(ArkPort) + ", or the cluster of a running gopherwood-ark.service."},
		{arkCAVariable, "tls-ca", "CA file for the ark commands that connect to a cluster."},
		{arkCertVariable, "tls-cert", "Their certificate file."},
		{arkKeyVariable, "tls-key", "Its private key file, if that is separate."},
		{AuthVariable, "auth", "Credentials, as scheme:credentials."},
		{PasswordVariable, "sasl", "SASL password, if the flag has none."},
		{tlsCAVariable, "tls-ca", "CA file for the client and admin commands; enables TLS for client connections."},
		{tlsCertVariable, "tls-cert", "Client certificate file."},
		{tlsKeyVariable, "tls-key", "Private key file."},
		{tlsPasswordVariable, "tls-password-file", "Password of those files. Default: " + PasswordVariable + "."},
		{unitVariable, "", "Additional flags for serve, which the systemd unit reads from /etc/default/gopherwood."},
		{"GOPHERWOOD_ARK_ARGS", "", "Flags for ark serve, which its systemd unit reads from /etc/default/gopherwood-ark."},
		{"GOPHERWOOD_ARK_AGENT_ARGS", "", "The same for ark agent, from /etc/default/gopherwood-ark-agent."},
		{"GOPHERWOOD_TOKEN", "", "Set by lock and elect for their command: the fencing token."},
		{"SERVER_JVMFLAGS", "", "serve reads the -D options as system properties."},
		{"JVMFLAGS", "", "The same, for serve and zkcli. For serve it overrides SERVER_JVMFLAGS."},
		{"CLIENT_JVMFLAGS", "", "The same, for zkcli."},
		{"GOGC", "", "Overrides the server's garbage collector tuning."},
		{"GOMAXPROCS", "", "Fixes the number of CPUs that the server uses; otherwise it adapts to the load."},
		{"NOTIFY_SOCKET", "", "Set by systemd; serve reports its readiness and status there."},
	}
}
