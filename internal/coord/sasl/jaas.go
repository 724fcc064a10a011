package sasl

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"gopherwood/internal/platform/textfile"
)

// A JAAS file (javax.security.auth.login.Configuration) is what ZooKeeper's servers and clients are configured by:
//
//	Server {
//	    org.apache.zookeeper.server.auth.DigestLoginModule required
//	    user_super="secret"
//	    user_bob="another";
//	};

// Login is a module of a JAAS section with its options.
type Login struct {
	Module  string // the class's full name
	Flag    string // required, requisite, sufficient or optional
	Options map[string]string
}

// The modules that ZooKeeper's servers have a use for.
const (
	moduleDigest = "DigestLoginModule"
	moduleKrb5   = "Krb5LoginModule"
)

// IsDigest and IsKrb5 say which of ZooKeeper's two modules it is; vendors have packages of their own.
func (l *Login) IsDigest() bool { return strings.HasSuffix(l.Module, "."+moduleDigest) }

// IsKrb5 says whether the module is Kerberos's.
func (l *Login) IsKrb5() bool { return strings.HasSuffix(l.Module, "."+moduleKrb5) }

// Option is an option's value, whatever the case of its name; "" if it is not there.
func (l *Login) Option(name string) string {
	for k, v := range l.Options {
		if strings.EqualFold(k, name) {
			return v
		}
	}
	return ""
}

// userPrefix is what an option that is a user and its password begins with (ServerCnxnFactory.getDigestMd5Credentials).
const userPrefix = "user_"

// AddTo adds the module's users, of any module, as ZooKeeper does. One whose name or password can't be used is left out,
// and skipped says why.
func (l *Login) AddTo(users *Users) (skipped error) {
	for _, k := range slices.Sorted(maps.Keys(l.Options)) {
		if name, ok := strings.CutPrefix(k, userPrefix); ok {
			skipped = errors.Join(skipped, users.SetPassword(name, l.Options[k]))
		}
	}
	return skipped
}

var propertyReference = regexp.MustCompile(`\$\{\{.*?\}\}|\$\{[^}]*\}`)

// Expand replaces each ${name} in the options by a system property, as Java does.
func (l *Login) Expand(properties map[string]string) (err error) {
	for _, key := range slices.Sorted(maps.Keys(l.Options)) {
		l.Options[key] = propertyReference.ReplaceAllStringFunc(l.Options[key], func(reference string) string {
			value, ok := properties[reference[2:len(reference)-1]]
			switch {
			case reference == "${/}":
				return "/"
			case strings.HasPrefix(reference, "${{"):
				return reference
			case !ok && err == nil: // its name may be part of a password
				err = fmt.Errorf("the option %q has a ${property} that is not defined; define it with -D in SERVER_JVMFLAGS, or use the literal value", short(key))
			}
			return value
		})
	}
	return err
}

// ParseJAAS reads a JAAS file: the modules of each section. An error names the line and what was expected there, never what an option holds.
func ParseJAAS(text string) (map[string][]Login, error) {
	p := jaas{text: text, line: 1}
	sections := make(map[string][]Login)
	modules := 0
	for name := p.next(); name.kind != tokenEnd; name = p.next() {
		if name.kind == tokenSign {
			p.fail("expected the name of a section")
		} else if _, twice := sections[name.text]; twice {
			p.fail("duplicate section %q", short(name.text))
		}
		logins := p.section()
		if modules += len(logins) + 1; modules > maxEntries {
			p.fail("more than %d sections and modules", maxEntries)
		}
		if len(logins) > 0 { // an empty section counts as none
			sections[name.text] = logins
		}
	}
	if p.err != nil {
		return nil, p.err
	}
	return sections, nil
}

// jaas is the state of a parse.
type jaas struct {
	text string // what is left
	line int
	err  error // the first one; there are no more tokens after it
}

type tokenKind uint8

const (
	tokenEnd tokenKind = iota
	tokenWord
	tokenQuoted
	tokenSign // one of { } ; =
)

type token struct {
	kind tokenKind
	text string
}

func (t token) isString() bool { return t.kind == tokenWord || t.kind == tokenQuoted }

// fail ends the parse at the current line, unless it has failed already.
func (p *jaas) fail(format string, args ...any) {
	if p.err == nil {
		p.text, p.err = "", fmt.Errorf("line %d: %w", p.line, fmt.Errorf(format, args...))
	}
}

// section reads { module flag options ; … } ;
func (p *jaas) section() (logins []Login) {
	p.sign("{")
	for t := p.next(); p.err == nil && t != (token{tokenSign, "}"}); t = p.next() {
		if !t.isString() {
			p.fail("expected the class of a module, or }")
		} else if len(logins) >= maxEntries {
			p.fail("more than %d modules", maxEntries)
		}
		logins = append(logins, p.module(t.text))
	}
	p.sign(";")
	return logins
}

// module reads what comes behind the class: flag option=value … ;
func (p *jaas) module(class string) Login {
	l := Login{Module: class, Flag: strings.ToLower(p.next().text), Options: make(map[string]string)}
	if l.Flag != "required" && l.Flag != "requisite" && l.Flag != "sufficient" && l.Flag != "optional" {
		p.fail("expected required, requisite, sufficient or optional after the class of a module")
	}
	for key := p.next(); p.err == nil && key != (token{tokenSign, ";"}); key = p.next() {
		if !key.isString() {
			p.fail("expected an option, or ; after the last one")
		} else if len(l.Options) >= maxOptions {
			p.fail("more than %d options", maxOptions)
		}
		p.sign("=")
		value := p.next()
		if !value.isString() {
			p.fail("expected the value of an option")
		}
		l.Options[key.text] = value.text // the last one counts
	}
	return l
}

func (p *jaas) sign(s string) {
	if p.next() != (token{tokenSign, s}) {
		p.fail("expected %s", s)
	}
}

// next reads a token, behind spaces and comments.
func (p *jaas) next() token {
	p.skip()
	t := p.token()
	if err := textfile.Check(t.text); err != nil {
		p.fail("%w", err)
	}
	return t
}

func (p *jaas) token() token {
	if p.text == "" {
		return token{}
	}
	switch c := p.text[0]; c {
	case '{', '}', ';', '=':
		p.text = p.text[1:]
		return token{tokenSign, string(c)}
	case '"', '\'':
		return p.quoted()
	}
	n := strings.IndexAny(p.text, " \t\r\n\f{};=\"'")
	if n < 0 {
		n = len(p.text)
	}
	for _, comment := range []string{"//", "/*"} {
		if at := strings.Index(p.text[:n], comment); at > 0 && p.text[at-1] != ':' {
			n = at
		}
	}
	t := token{tokenWord, p.text[:n]}
	p.text = p.text[n:]
	return t
}

// skip leaves out spaces, // comments, # comments and /* comments */.
func (p *jaas) skip() {
	skipped := blank.FindString(p.text)
	p.line += strings.Count(skipped, "\n")
	p.text = p.text[len(skipped):]
	if strings.HasPrefix(p.text, "/*") {
		p.fail("expected */ at the end of a comment")
	}
}

var (
	blank        = regexp.MustCompile(`^(?:[ \t\r\n\f]|(?:#|//|/ ).*|/\*(?s:.*?)\*/)*`)
	quotedString = regexp.MustCompile(`(?s)^(?:"(?:\\.|[^"\\\r\n])*"|'(?:\\.|[^'\\\r\n])*')`)
	javaEscape   = regexp.MustCompile(`(?s)\\(?:[0-3][0-7]{0,2}|[4-7][0-7]?|.)`)
)

// quoted reads a string, with Java's escapes.
func (p *jaas) quoted() token {
	s := quotedString.FindString(p.text)
	if s == "" {
		p.fail("unterminated string, or a line break inside a string")
		return token{}
	}
	p.text = p.text[len(s):]
	return token{tokenQuoted, javaEscape.ReplaceAllStringFunc(s[1:len(s)-1], unescaped)}
}

// unescaped is what a backslash and the characters behind it stand for (java.io.StreamTokenizer).
func unescaped(escape string) string {
	if n, err := strconv.ParseUint(escape[1:], 8, 8); err == nil {
		return string(rune(n))
	}
	if at := strings.Index("abfnrtv", escape[1:]); at >= 0 {
		return "\a\b\f\n\r\t\v"[at : at+1]
	}
	return escape[1:]
}
