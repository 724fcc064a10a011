package krb5

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/jcmturner/gokrb5/v8/iana/etypeID"
	"github.com/jcmturner/gokrb5/v8/iana/nametype"
	"github.com/jcmturner/gokrb5/v8/keytab"
	"github.com/jcmturner/gokrb5/v8/types"

	"gopherwood/internal/platform/textfile"
)

// Keys are the AES keys of one principal.
type Keys struct {
	keytab *keytab.Keytab // has no others
	name   types.PrincipalName
	realm  string
	policy policy
}

// LoadKeys is ParseKeys for a file.
func LoadKeys(file, principal string, realms Realms) (*Keys, error) {
	b, err := textfile.ReadBytes(file, maxKeytabBytes)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	k, err := ParseKeys(b, principal, realms)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	return k, nil
}

// ParseKeys takes the keys of a principal such as "zookeeper/host.example.com@EXAMPLE.COM" from a keytab. Without a realm, it
// is the only one that the keytab has for that name, or else the default realm.
func ParseKeys(b []byte, principal string, realms Realms) (*Keys, error) {
	kt, err := readKeytab(b)
	if err != nil {
		return nil, err
	}
	name, realm, hasRealm := strings.Cut(principal, "@")
	k := &Keys{keytab: kt, name: principalName(name), realm: realm, policy: realms.policy()}
	if slices.Contains(k.name.NameString, "") || hasRealm && realm == "" || strings.ContainsAny(realm, "@/") {
		return nil, fmt.Errorf("%q is not a principal; the form is zookeeper/host.example.com@EXAMPLE.COM", principal)
	}
	var has, found []string
	for _, e := range kt.Entries {
		if has = append(has, e.Principal.String()); k.accepts(e.Key.KeyType) && k.isNamed(e.Principal.Components) {
			found = append(found, e.Principal.Realm)
		}
	}
	if slices.Sort(found); !hasRealm && len(slices.Compact(slices.Clone(found))) == 1 {
		k.realm = found[0]
	} else if !hasRealm {
		k.realm = k.policy.defaultRealm
	}
	if !slices.Contains(found, k.realm) {
		slices.Sort(has)
		has = slices.Compact(has)
		return nil, fmt.Errorf("the keytab has no AES key for %s that krb5.conf permits; it has keys for %q", principal, has[:min(len(has), maxListedPrincipals)])
	}
	all := kt.Entries
	kt.Entries = nil
	for _, e := range all {
		if k.accepts(e.Key.KeyType) && e.Principal.Realm == k.realm && k.isNamed(e.Principal.Components) {
			if len(kt.Entries) == 0 { // the KDC's spelling
				k.name.NameString = e.Principal.Components
			}
			e.Principal.Components = k.name.NameString
			kt.Entries = append(kt.Entries, e)
		}
	}
	return k, nil
}

// Principal is whose they are.
func (k *Keys) Principal() string { return k.name.PrincipalNameString() + "@" + k.realm }

// DefaultRealm is that of krb5.conf; "" if it has none.
func (k *Keys) DefaultRealm() string { return k.policy.defaultRealm }

// isNamed ignores case, as Java and Active Directory do.
func (k *Keys) isNamed(components []string) bool {
	return slices.EqualFunc(components, k.name.NameString, strings.EqualFold)
}

func (k *Keys) accepts(etype int32) bool { return slices.Contains(k.policy.etypes, etype) }

// versions are the key versions, in ascending order.
func (k *Keys) versions() (all []int) {
	for _, e := range k.keytab.Entries {
		all = append(all, int(e.KVNO))
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// newest has the keys of the highest version, and their encryption types. The library would choose by time stamps.
//
// The library also demands the version that the KDC names, which keytabs for Active Directory often have wrong. So the
// keys are repeated under every likely version. A wrong key still fails to decrypt the KDC's reply.
func (k *Keys) newest() (kt *keytab.Keytab, etypes []int32) {
	kt, version := keytab.New(), slices.Max(k.versions())
	for _, e := range k.keytab.Entries {
		if int(e.KVNO) == version {
			kt.Entries, etypes = append(kt.Entries, e), append(etypes, e.Key.KeyType)
		}
	}
	for _, e := range kt.Entries {
		for e.KVNO = 1; e.KVNO <= maxAssumedVersion; e.KVNO++ {
			kt.Entries = append(kt.Entries, e)
		}
	}
	return kt, etypes
}

func principalName(name string) types.PrincipalName {
	return types.PrincipalName{NameType: nametype.KRB_NT_PRINCIPAL, NameString: strings.Split(name, "/")}
}

// readKeytab parses a keytab; the library is not made for ones that are malformed.
func readKeytab(b []byte) (kt *keytab.Keytab, err error) {
	if len(b) > maxKeytabBytes {
		return nil, fmt.Errorf("the keytab is longer than %d bytes", maxKeytabBytes)
	}
	defer func() {
		if recover() != nil {
			kt, err = nil, errors.New("it is not a keytab")
		}
	}()
	kt = keytab.New()
	if kt.Unmarshal(b) != nil {
		return nil, errors.New("it is not a keytab")
	}
	return kt, nil
}

// aesTypes are the encryption types that are accepted, the preferred one first.
var aesTypes = []int32{etypeID.AES256_CTS_HMAC_SHA1_96, etypeID.AES128_CTS_HMAC_SHA1_96, etypeID.AES256_CTS_HMAC_SHA384_192, etypeID.AES128_CTS_HMAC_SHA256_128}
