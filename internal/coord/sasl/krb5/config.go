package krb5

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/jcmturner/gokrb5/v8/config"
	"github.com/jcmturner/gokrb5/v8/iana/etypeID"

	"gopherwood/internal/platform/textfile"
)

// Realms says where the default realm and the KDCs are configured, as Java's system properties do.
type Realms struct {
	File       string // java.security.krb5.conf; "": KRB5_CONFIG, or /etc/krb5.conf
	Realm, KDC string // java.security.krb5.realm and .kdc, which override the file; KDCs are separated by colons
}

// IsNamed reports whether the operator has chosen the configuration for this process, instead of leaving it to the machine's file.
func (r Realms) IsNamed() bool {
	return r.File != "" || r.Realm != "" || os.Getenv("KRB5_CONFIG") != ""
}

// policy is what the configuration asks of a server that accepts tickets.
type policy struct {
	defaultRealm string
	etypes       []int32 // some of aesTypes
	skew         time.Duration
}

// policy has the defaults where there is no file.
func (r Realms) policy() policy {
	c, p, _ := r.load() // a server needs none
	p.defaultRealm, p.skew = c.LibDefaults.DefaultRealm, min(cmp.Or(p.skew, MaxSkew), MaxSkew)
	if p.etypes == nil {
		p.etypes = aesTypes
	}
	return *p
}

// permitted reads permitted_enctypes, which may name families, and subtract.
func permitted(list string) []int32 {
	on := map[int32]bool{}
	for name := range strings.FieldsFuncSeq(strings.ToLower(list), func(r rune) bool { return r == ',' || unicode.IsSpace(r) }) {
		name, off := strings.CutPrefix(strings.TrimPrefix(name, "+"), "-")
		for _, etype := range aesTypes {
			if name == "default" || name == "aes" || etypeID.ETypesByName[name] == etype || name == strconv.Itoa(int(etype)) {
				on[etype] = !off
			}
		}
	}
	return slices.DeleteFunc(slices.Clone(aesTypes), func(etype int32) bool { return !on[etype] })
}

// load takes only the policy and what finds a KDC. The library's own parser knows no includes, and refuses files over settings that do
// not matter here.
func (r Realms) load() (*config.Config, *policy, error) {
	p := confParser{c: config.New(), policy: &policy{}}
	p.c.LibDefaults.DNSLookupKDC = true
	err := p.file(cmp.Or(r.File, os.Getenv("KRB5_CONFIG"), "/etc/krb5.conf"), maxIncludeDepth)
	if r.Realm != "" && r.KDC != "" {
		p.c.LibDefaults.DefaultRealm, p.c.Realms, p.realm = r.Realm, nil, r.Realm
		for _, kdc := range splitKDCs(r.KDC) {
			p.addKDC(kdc)
		}
		return p.c, p.policy, nil
	}
	if errors.Is(err, fs.ErrNotExist) && r.File == "" { // DNS may know the KDCs
		err = nil
	}
	return p.c, p.policy, err
}

// splitKDCs reads "a:b", and also "a:88".
func splitKDCs(list string) (kdcs []string) {
	for part := range strings.FieldsFuncSeq(list, func(r rune) bool { return r == ':' || r == ' ' }) {
		if _, err := strconv.ParseUint(part, 10, 16); err == nil && len(kdcs) > 0 {
			kdcs[len(kdcs)-1] += ":" + part
		} else {
			kdcs = append(kdcs, part)
		}
	}
	return kdcs
}

// confParser reads krb5.conf(5). Of a setting that is given twice, the first counts.
type confParser struct {
	c              *config.Config
	policy         *policy
	section, realm string
	depth          int // of braces
}

var includable = regexp.MustCompile(`^([\w-]+|[^.].*\.conf)$`)

func (p *confParser) file(name string, includes int) error {
	if includes == 0 {
		return fmt.Errorf("%s: includes are nested more than %d deep", name, maxIncludeDepth)
	}
	text, err := textfile.Read(name, maxConfBytes)
	if err != nil {
		return fmt.Errorf("the Kerberos configuration %s cannot be read: %w", name, err)
	}
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		var included []string
		if file, ok := strings.CutPrefix(line, "include "); ok {
			included = []string{strings.TrimSpace(file)}
		} else if dir, ok := strings.CutPrefix(line, "includedir "); ok {
			entries, _ := os.ReadDir(strings.TrimSpace(dir)) // the rest may be enough
			for _, e := range entries {
				if !e.IsDir() && includable.MatchString(e.Name()) {
					included = append(included, filepath.Join(strings.TrimSpace(dir), e.Name()))
				}
			}
		} else {
			p.line(line)
		}
		for _, file := range included {
			nested := confParser{c: p.c, policy: p.policy}
			if err := nested.file(file, includes-1); err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, fs.ErrPermission) {
				return err
			}
		}
	}
	return nil
}

func (p *confParser) line(line string) {
	key, value, _ := strings.Cut(line, "=")
	key, value = strings.TrimSpace(key), strings.Trim(strings.TrimSpace(value), `"'`)
	defaults := &p.c.LibDefaults
	switch {
	case line == "" || line[0] == '#' || line[0] == ';':
	case line[0] == '[':
		p.section, p.depth = strings.ToLower(strings.Trim(line, "[]* ")), 0
	case line[0] == '}':
		p.depth--
	case line[0] == '{':
		p.depth++
	case p.section == "realms" && p.depth == 0:
		if p.realm = key; strings.HasPrefix(value, "{") {
			p.depth++
		}
	case strings.HasPrefix(value, "{"):
		p.depth++
	case p.section == "realms" && p.depth == 1 && key == "kdc":
		for kdc := range strings.FieldsSeq(value) {
			if kdc[0] == '#' {
				break
			}
			p.addKDC(kdc)
		}
	case p.section != "libdefaults" || p.depth > 0:
	case key == "default_realm":
		defaults.DefaultRealm = cmp.Or(defaults.DefaultRealm, value)
	case key == "permitted_enctypes" && p.policy.etypes == nil:
		p.policy.etypes = permitted(value)
	case key == "clockskew":
		if seconds, err := strconv.ParseUint(value, 10, 16); err == nil {
			p.policy.skew = cmp.Or(p.policy.skew, time.Duration(seconds)*time.Second)
		}
	case key == "dns_lookup_kdc":
		defaults.DNSLookupKDC = !slices.Contains([]string{"false", "no", "0", "off"}, strings.ToLower(value))
	case key == "udp_preference_limit":
		if n, err := strconv.Atoi(value); err == nil {
			defaults.UDPPreferenceLimit = max(n, 1)
		}
	}
}

func (p *confParser) addKDC(addr string) {
	addr = strings.TrimPrefix(strings.TrimPrefix(addr, "tcp/"), "udp/")
	if _, _, err := net.SplitHostPort(addr); err != nil {
		addr = net.JoinHostPort(strings.Trim(addr, "[]"), "88")
	}
	for i := range p.c.Realms {
		if r := &p.c.Realms[i]; r.Realm == p.realm {
			r.KDC = append(r.KDC, addr)
			return
		}
	}
	p.c.Realms = append(p.c.Realms, config.Realm{Realm: p.realm, KDC: []string{addr}})
}
