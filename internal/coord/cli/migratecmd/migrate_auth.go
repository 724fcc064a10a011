package migratecmd

import (
	"cmp"
	"os"
	"strings"

	"github.com/spf13/pflag"

	"gopherwood/client"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/internal/platform/textfile"
)

// maxAuthFileBytes bounds --zookeeper-auth-file.
const maxAuthFileBytes = 64 << 10

// authFlags are the identities that are presented to ZooKeeper.
type authFlags struct {
	values []string
	file   string
}

func (f *authFlags) define(fs *pflag.FlagSet, fallback string) {
	fs.StringArrayVar(&f.values, "zookeeper-auth", nil,
		"credentials that may write /zookeeper/config, such as digest:super:PASSWORD; may be repeated; overrides "+fallback)
	fs.StringVar(&f.file, "zookeeper-auth-file", "", "file with such credentials, one per line; keeps them out of the process list")
}

func (f *authFlags) given() bool { return len(f.values) > 0 || f.file != "" }

// resolve returns the identities of both flags; without them, that of adminAuth or the environment. No error has a
// value in it: that may be a bare password.
func (f *authFlags) resolve(adminAuth string, usesTLS bool) ([]client.Auth, error) {
	if !f.given() {
		if adminAuth = cmp.Or(adminAuth, os.Getenv(cliutil.AuthVariable)); adminAuth == "" {
			return nil, nil
		}
		if strings.HasPrefix(adminAuth, "sasl:") || usesTLS && strings.HasPrefix(adminAuth, "digest:") {
			return nil, cliutil.Usagef("ZooKeeper is reached without TLS, which would expose the password of --auth or %s; "+
				"to accept that, give ZooKeeper's credentials in --zookeeper-auth-file", cliutil.AuthVariable)
		}
		return parseAuth("--auth or "+cliutil.AuthVariable, []string{adminAuth})
	}
	all, err := parseAuth("--zookeeper-auth", f.values)
	if err != nil || f.file == "" {
		return all, err
	}
	more, err := readAuthFile(f.file)
	return append(all, more...), err
}

func readAuthFile(name string) ([]client.Auth, error) {
	text, err := textfile.Read(name, maxAuthFileBytes)
	if err != nil {
		return nil, cliutil.Usagef("the file of --zookeeper-auth-file can't be read: %v", err)
	}
	lines := strings.FieldsFunc(text, func(c rune) bool { return c == '\n' })
	if len(lines) == 0 {
		return nil, cliutil.Usagef("the file of --zookeeper-auth-file is empty; write a line such as digest:super:PASSWORD")
	}
	return parseAuth("each line of --zookeeper-auth-file", lines)
}

func parseAuth(source string, values []string) (all []client.Auth, err error) {
	for _, value := range values {
		scheme, credentials, ok := strings.Cut(value, ":")
		if !ok || scheme == "" || scheme == "digest" && !strings.Contains(credentials, ":") {
			return nil, cliutil.Usagef("%s must be scheme:credentials, as in digest:super:PASSWORD", source)
		}
		all = append(all, client.Auth{Scheme: scheme, Auth: []byte(credentials)})
	}
	return all, nil
}
