package access

// Refusal is why a caller may not do something, with the remedy.
type Refusal struct {
	// NeedsLogin says that the caller could not have a session with its credentials, rather than that it lacks a right.
	NeedsLogin bool
	text       string
}

// Error implements error.
func (r *Refusal) Error() string { return r.text }

const operatorRemedy = "run the command on the server's host as root or the server's user, with localhost in --admin; " +
	"or else you must authenticate as an identity that may write /zookeeper/config and has all permissions on /, " +
	"such as a superuser (--auth)"

var (
	errAddress = &Refusal{text: "the client port is not open at this address (clientPortAddress), so the admin port " +
		"serves no znodes here; use the client port's address, or run the command on the server's host"}
	errTLS = &Refusal{text: "the client port requires TLS, so the admin port serves znodes only over HTTPS; " +
		"use https://, or the --tls-* flags"}
	errCertificate = &Refusal{NeedsLogin: true, text: "authentication is required, as on the client port: " +
		"use HTTPS, with a client certificate that the client port accepts (--tls-cert)"}
	errLogin = &Refusal{NeedsLogin: true, text: "authentication is required, as on the client port: present a client " +
		`certificate, or the header "Authorization: SCHEME USER:PASSWORD", of a scheme in enforce.auth.schemes`}
	errNoExports = &Refusal{text: "admin.snapshot.enabled=false forbids exporting data; " +
		"run the command on the server's host, as root or as the server's user, with localhost in --admin"}
	errProtected = &Refusal{text: "this export may contain what ACLs protect, so it needs an operator's credential: " +
		operatorRemedy}
	errBlocked    = &Refusal{text: "an operator has blocked this user or address (gopherwood cluster block)"}
	errNoOperator = &Refusal{text: "this needs an operator's credential: " + operatorRemedy}
)
