package entrypoint

import (
	"errors"
	"fmt"
	"os"
	"strings"
)

// Bitnami's chart turns certificates in PEM into Java's key stores before the server starts, by three commands of openssl
// and keytool. The server reads PEM, whatever a file is called, so here they copy it.

var errKeyStores = errors.New("this program only makes key stores for the server, as Bitnami's chart does it; use the real one outside of this container")

// openssl is "openssl pkcs12 -export -in CERTIFICATE -inkey KEY -out STORE".
func (c *call) openssl() int {
	o := dashed(c.args)
	if len(c.args) < 2 || c.args[0] != "pkcs12" || c.args[1] != "-export" || o["in"] == "" || o["inkey"] == "" || o["out"] == "" {
		return c.fail(exitUsage, errKeyStores)
	}
	return c.join(o["out"], o["inkey"], o["in"])
}

// keytool is "keytool -importkeystore -srckeystore STORE -destkeystore STORE" and "keytool -import -file CERTIFICATE
// -keystore STORE".
func (c *call) keytool() int {
	o := dashed(c.args)
	switch {
	case len(c.args) > 0 && c.args[0] == "-importkeystore" && o["srckeystore"] != "" && o["destkeystore"] != "":
		return c.join(o["destkeystore"], o["srckeystore"])
	case len(c.args) > 0 && (c.args[0] == "-import" || c.args[0] == "-importcert") && o["file"] != "" && o["keystore"] != "":
		return c.join(o["keystore"], o["file"])
	}
	return c.fail(exitUsage, errKeyStores)
}

// dashed are the options of a command line with their values.
func dashed(args []string) map[string]string {
	all := map[string]string{}
	for i := range len(args) - 1 {
		if name, ok := strings.CutPrefix(args[i], "-"); ok {
			all[name] = args[i+1]
		}
	}
	return all
}

// join writes files one after the other into another one.
func (c *call) join(to string, from ...string) int {
	var all []byte
	for _, file := range from {
		text, err := os.ReadFile(file)
		if err != nil {
			return c.fail(exitFailed, err)
		}
		if !strings.Contains(string(text), "-----BEGIN ") {
			return c.fail(exitFailed, fmt.Errorf("%s is not PEM; give certificates and keys in PEM, or key stores as they are", file))
		}
		all = append(append(all, text...), '\n')
	}
	return c.fail(exitFailed, os.WriteFile(to, all, 0o600))
}
