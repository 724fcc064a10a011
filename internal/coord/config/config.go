package config

import (
	"gopherwood/internal/coord/daemon"
	"gopherwood/internal/coord/sasl"
	"gopherwood/internal/coord/sasl/krb5"
	"gopherwood/internal/coord/zoocfg"
	"gopherwood/internal/platform/certs"
)

// Config has the values of all settings. Most are in the daemon.Config; the other fields are for those that need more
// work first, such as reading a file. The table points into a Config, so it must not be copied.
type Config struct {
	daemon.Config

	Path                string // of the zoo.cfg; "": none
	DryRun              bool
	PeerList            string // --peers
	DataDirMustExist    bool
	AdminDisabled       bool
	AdminHosts          string
	FollowTLS           bool
	Observe             bool
	LogLevel, LogFormat string
	Auth                Auth
	TLS                 TLS

	// ZooCfg has the server list and myid.
	ZooCfg zoocfg.Config
	// System are all system properties, for the ${name} of a JAAS file.
	System map[string]string
	// Properties are the system properties that mean nothing here.
	Properties []string
	// Warnings are sentences about lines that do something else than their author may believe.
	Warnings []string
	// Ignored are ZooKeeper's keys that do nothing here (zoocfg.Why says why). Unknown are those that nobody knows.
	Ignored, Unknown []string

	excludeFlag []string
	sections    []Section
	byKey       map[string]*Setting
	givenKeys   map[string]bool
}

// Auth has the settings for logins and the audit log.
type Auth struct {
	JAASFile          string // of the key
	JAASFromJVM       bool   // the environment names it, so it may be there for other programs
	JAASFlag          string
	LoginSection      string // of the JAAS file; "": Server
	UsersFile         string
	SuperPassword     string
	FIPS              bool
	Keytab, Principal string
	Realms            krb5.Realms
	Names             sasl.Names
	BadNameRules      error // what is wrong with security.auth_to_local, which matters only with Kerberos
	CanonicalHosts    bool
	RequireSASL       bool
	Enforce           bool
	EnforceSchemes    []string
	Audit             bool
	Quorum            QuorumAuth
}

// Enforced returns the schemes of which a client must use one; nil if it may stay anonymous.
func (a *Auth) Enforced() []string {
	switch {
	case a.RequireSASL:
		return []string{"sasl"}
	case a.Enforce:
		return a.EnforceSchemes
	}
	return nil
}

// QuorumAuth has the settings for SASL between servers.
type QuorumAuth struct {
	Enabled, LearnerRequires, ServerRequires bool
	LearnerSection, ServerSection            string // of the JAAS file; "": QuorumLearner, QuorumServer
	ServicePrincipal                         string // "": zkquorum/localhost
}

// TLS has the settings for TLS. The flags and the keys mean different things, so both are kept.
type TLS struct {
	Client      certs.Options // ssl.*
	ClientFiles PEMFiles
	ClientAuth  string // of the flag
	Unified     bool   // client.portUnification

	Peer          certs.Options // ssl.quorum.*, which the admin port uses too
	PeerFiles     PEMFiles
	Quorum        bool // servers dial each other with TLS, and accept nothing else
	QuorumUnified bool // they accept both TLS and plaintext, also while Quorum is off
	PeerAlsoPlain bool
	AnyPeerName   bool // the name in the certificate of a server that connects is not verified

	AdminFiles      PEMFiles
	AdminOnly       bool // admin.forceHttps
	AdminUnified    bool
	AdminAlsoPlain  bool
	AdminClientAuth bool

	// The first mistake in an ssl.* key, and in an ssl.quorum.* key. As in ZooKeeper, it matters only with TLS.
	ClientError, PeerError error
}

// PEMFiles are the flags for one kind of connection.
type PEMFiles struct{ Cert, Key, CA string }

// Override returns the options of the keys, with the files that flags name. keys and flags are their prefixes.
func (p PEMFiles) Override(o certs.Options, keys, flags string) certs.Options {
	o.Key.Setting, o.Trust.Setting = keys+"keyStore.location", keys+"trustStore.location"
	o.ClientAuthSetting = keys + "clientAuth"
	if p.Cert != "" {
		o.Key = certs.Store{Setting: flags + "cert", File: p.Cert, KeyFile: p.Key}
		o.ClientAuthSetting = flags + "client-auth"
		if o.Trust.File == "" {
			o.Trust.Setting = flags + "ca"
		}
	}
	if p.CA != "" {
		o.Trust = certs.Store{Setting: flags + "ca", File: p.CA}
	}
	return o
}
