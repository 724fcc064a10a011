package sasl

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

// Rules are those of security.auth_to_local: the first one that fits a principal says what it is called (KerberosName).
//
//	DEFAULT                          the first part, of a principal of the server's realm
//	RULE:[N:FORMAT](MATCH)s/FROM/TO/g
//
// A rule fits principals of N parts, not counting the realm, for which FORMAT, with $0 for the realm, $1 and $2 for the parts, gives something that all of MATCH
// matches. What is called so is the format, with FROM replaced by TO: the first time, or with g always. MATCH, FROM and TO may be missing.
//
// The zero value has no rules; DEFAULT stands for it.
type Rules []rule

type rule struct {
	isDefault   bool
	parts       int
	format      string
	match, from *regexp.Regexp // nil: anything; nothing to replace
	to          string         // a template of regexp.Expand
	global      bool
}

var ruleSyntax = regexp.MustCompile(`^(?:DEFAULT|RULE:\[(\d*):([^\]]*)\](\([^)]*\))?(s/([^/]*)/([^/]*)/(g)?)?)`)

// maxRules bounds the rules of a configuration.
const maxRules = 1000

// ParseRules reads rules, with white space between them or not.
func ParseRules(text string) (Rules, error) {
	var all Rules
	for rest := strings.TrimSpace(text); rest != ""; {
		groups := ruleSyntax.FindStringSubmatch(rest)
		if groups == nil {
			return nil, fmt.Errorf("%q is not a valid rule; rules are DEFAULT and RULE:[N:FORMAT](MATCH)s/FROM/TO/g", rest)
		}
		r, err := parseRule(groups)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", groups[0], err)
		}
		if all = append(all, r); len(all) > maxRules {
			return nil, fmt.Errorf("there are more than %d rules", maxRules)
		}
		rest = strings.TrimSpace(rest[len(groups[0]):])
	}
	return all, nil
}

// parseRule takes the groups of ruleSyntax.
func parseRule(groups []string) (r rule, err error) {
	if groups[0] == "DEFAULT" {
		return rule{isDefault: true}, nil
	}
	parts, match, substitution, from, to := groups[1], groups[3], groups[4], groups[5], groups[6]
	r.format, r.global = groups[2], groups[7] != ""
	if r.parts, err = strconv.Atoi(parts); err != nil || r.parts < 1 {
		return r, fmt.Errorf("%q is not a valid number of principal components; use 1 or more", parts)
	}
	if err := r.checkFormat(); err != nil {
		return r, err
	}
	if match != "" {
		match = match[1 : len(match)-1]
		if r.match, err = regexp.Compile(`^(?:` + match + `)$`); err != nil {
			return r, fmt.Errorf("the pattern %q cannot be used: %w", match, err)
		}
	}
	if substitution != "" {
		if r.from, err = regexp.Compile(from); err != nil {
			return r, fmt.Errorf("the pattern %q cannot be used: %w", from, err)
		}
		r.to, err = parseReplacement(to, r.from.NumSubexp())
	}
	return r, err
}

var parameter = regexp.MustCompile(`\$(\d*)`)

func (r *rule) checkFormat() error {
	for _, m := range parameter.FindAllStringSubmatch(r.format, -1) {
		if n, err := strconv.Atoi(m[1]); m[1] != "" && (err != nil || n > r.parts) {
			return fmt.Errorf("%s in [%d:%s] exceeds the number of principal components that the rule matches", m[0], r.parts, r.format)
		}
	}
	return nil
}

// parseReplacement reads TO as java.util.regex.Matcher does: $n is a group, as many digits as there is a group for, and \ makes what follows it plain.
func parseReplacement(to string, groups int) (template string, err error) {
	for i := 0; i < len(to); i++ {
		switch to[i] {
		case '\\':
			if i++; i == len(to) {
				return "", fmt.Errorf(`the replacement %q ends with \`, to)
			}
			template += strings.ReplaceAll(to[i:i+1], "$", "$$")
		case '$':
			n, digits := 0, 0
			for j := i + 1; j < len(to) && to[j] >= '0' && to[j] <= '9'; j++ {
				next := n*10 + int(to[j]-'0')
				if digits > 0 && next > groups {
					break
				}
				n, digits = next, digits+1
			}
			if digits == 0 || n > groups {
				return "", fmt.Errorf("the replacement %q refers to a group that does not exist; the pattern has %d", to, groups)
			}
			template += fmt.Sprintf("${%d}", n)
			i += digits
		default:
			template += to[i : i+1]
		}
	}
	return template, nil
}

// shorten is what the first rule that fits calls a principal. ok is false if none does, or if it gives a name with / or @.
func (all Rules) shorten(params []string, realm string) (name string, ok bool) {
	if len(all) == 0 {
		all = Rules{{isDefault: true}}
	}
	for i := range all {
		if name, ok = all[i].apply(params, realm); ok {
			return name, !strings.ContainsAny(name, "/@")
		}
	}
	return "", false
}

// apply is one rule: params are the realm and the parts.
func (r *rule) apply(params []string, realm string) (name string, ok bool) {
	if r.isDefault {
		return params[1], params[0] == realm
	}
	if len(params)-1 != r.parts {
		return "", false
	}
	name = parameter.ReplaceAllStringFunc(r.format, func(p string) string {
		if n, err := strconv.Atoi(p[1:]); err == nil {
			return params[n]
		}
		return ""
	})
	if r.match != nil && !r.match.MatchString(name) {
		return "", false
	}
	if r.from != nil {
		name = r.replace(name)
	}
	return name, true
}

func (r *rule) replace(s string) string {
	m := r.from.FindStringSubmatchIndex(s)
	if r.global || m == nil {
		return r.from.ReplaceAllString(s, r.to)
	}
	return s[:m[0]] + string(r.from.ExpandString(nil, r.to, s, m)) + s[m[1]:]
}

// Names says what a client that has authenticated is called (SaslServerCallbackHandler.handleAuthorizeCallback).
type Names struct {
	RemoveHost  bool   // kerberos.removeHostFromPrincipal
	RemoveRealm bool   // kerberos.removeRealmFromPrincipal
	Realm       string // the server's own
	Rules       Rules  // security.auth_to_local
}

// Of is the name of a user or a principal: what the rules call it, with its host and its realm unless they are to be removed. A name without a realm stays as it is.
// So does one that no rule is about, as those of other realms by default: shortened, it would be somebody else's.
func (n Names) Of(principal string) string {
	rest, realm, ok := strings.Cut(principal, "@")
	first, host, hasHost := strings.Cut(rest, "/")
	if !ok || strings.ContainsAny(realm, "/@") || strings.Contains(host, "/") {
		return principal
	}
	params := []string{realm, first}
	if hasHost {
		params = append(params, host)
	}
	name, ok := n.Rules.shorten(params, n.Realm)
	if !ok {
		return principal
	}
	if hasHost && !n.RemoveHost {
		name += "/" + host
	}
	if !n.RemoveRealm {
		name += "@" + realm
	}
	return name
}
