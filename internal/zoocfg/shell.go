package zoocfg

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"

	"gopherwood/internal/textfile"
)

// shell does what a shell file does to variables:
//
//	export JVMFLAGS="$JVMFLAGS -Djute.maxbuffer=4000000"   # quotes, $NAME, ${NAME}, ${NAME:-default}
//	SERVER_JVMFLAGS+=' -Dzookeeper.skipACL=yes'
//
//	. /etc/zookeeper/secrets.sh                             # also $(cat FILE) and $(hostname)
//
// It runs no program and decides no condition. Lines that would need it and are about flags for Java are skipped.
type shell struct {
	getenv     func(string) string
	vars       map[string]string
	skipped    []skippedLine
	warnings   []string
	unreadable []*Error // files, which may hold security settings

	file        string
	text        string // what is left of it
	line        int
	nesting     int  // files that have sourced it
	conditional bool // one of them does so under a condition
}

type skippedLine struct {
	file   string
	number int
	text   string
}

// newShell has the variables that ZooKeeper's scripts and bash define, for a zoo.cfg in dir.
func newShell(getenv func(string) string, dir string) *shell {
	s := &shell{getenv: getenv, vars: map[string]string{}}
	if dir == "" {
		return s
	}
	s.vars["ZOOCFGDIR"] = dir
	host, _ := os.Hostname() // "": it has none
	// Any directory beside dir does for $ZOOBINDIR/../conf, and ZooKeeper's bin may be gone.
	for name, value := range map[string]string{"ZOOBINDIR": dir, "ZOOKEEPER_PREFIX": dir + "/..", "HOSTNAME": host} {
		s.vars[name] = cmp.Or(getenv(name), value)
	}
	return s
}

// source runs a file, if it exists.
func (s *shell) source(file string) {
	text, err := textfile.Read(file, maxFileBytes)
	switch {
	case os.IsNotExist(err), errors.Is(err, syscall.EISDIR):
	case err != nil:
		s.unreadable = append(s.unreadable, unreadable(file, "this file of JVM flags", "correct or remove it", err))
	default:
		s.file = file
		s.run(text)
	}
}

// include is the command "source". "[ -f FILE ] && . FILE" and the like are as good as unconditional.
func (s *shell) include(file string, conditional bool) {
	if s.nesting >= maxSourceDepth {
		return
	}
	inner := shell{getenv: s.getenv, vars: s.vars, nesting: s.nesting + 1, conditional: conditional}
	inner.source(file)
	s.skipped, s.warnings = append(s.skipped, inner.skipped...), append(s.warnings, inner.warnings...)
	s.unreadable = append(s.unreadable, inner.unreadable...)
}

// output is what the simplest commands print.
func (s *shell) output(command string) string {
	if s.nesting >= maxSourceDepth {
		return unknowable
	}
	words, _ := (&shell{getenv: s.getenv, vars: s.vars, text: command, nesting: s.nesting + 1}).command()
	switch {
	case strings.ContainsAny(command, "|;&<>"):
	case slices.Equal(words, []string{"hostname"}):
		if host, err := os.Hostname(); err == nil {
			return host
		}
	case len(words) == 2 && words[0] == "cat":
		if text, err := textfile.Read(words[1], maxFileBytes); err == nil {
			return strings.TrimRight(text, "\n")
		}
	}
	return unknowable
}

// unknowable stands for what a program would have said.
const unknowable = "$()"

// get is a variable's value.
func (s *shell) get(name string) string {
	if v, ok := s.vars[name]; ok {
		return v
	}
	return s.getenv(name)
}

var (
	opening = []string{"if", "case", "for", "while", "until", "select", "{"}
	closing = []string{"fi", "esac", "done", "}"}
)

// run goes through a file.
func (s *shell) run(text string) {
	s.text, s.line = strings.ReplaceAll(text, "\r\n", "\n"), 1
	depth, listed := 0, false // inside of conditions; behind && or ||
	var test []string         // the last one
	for s.text != "" {
		line, before := s.line, s.text
		words, end := s.command()
		if len(words) == 0 {
			listed = listed && end == '\n' // a list may go on in the next line
			continue
		}
		if slices.Contains(opening, words[0]) {
			depth++
		}
		conditional, raw := depth > 0 || listed || s.conditional, before[:len(before)-len(s.text)]
		if plain := slices.DeleteFunc(slices.Clone(words), func(w string) bool { return w == "then" }); len(plain) == 2 && (plain[0] == "." || plain[0] == "source") {
			if strings.Contains(plain[1], unknowable) {
				s.warnings = append(s.warnings, fmt.Sprintf("%s:%d sources a file whose path has the output of a command, which is not run, so its JVM flags are ignored; use a literal path, or $ZOOCFGDIR", s.file, line))
			}
			s.include(plain[1], conditional && (s.conditional || depth > 1 || !slices.Contains(test, plain[1])))
		} else if (conditional || !s.assign(words)) && isAboutFlags(raw) {
			s.skipped = append(s.skipped, skippedLine{s.file, line, strings.Join(words, " ")})
		}
		if slices.Contains(words, "[") || slices.Contains(words, "[[") || slices.Contains(words, "test") {
			test = words
		}
		if slices.Contains(closing, words[0]) {
			depth = max(0, depth-1)
		}
		listed = end == '&' || end == '|'
	}
}

// isAboutFlags reports whether a command may change the server's options for Java.
func isAboutFlags(command string) bool {
	command, _, _ = strings.Cut(command, " #")
	if strings.Contains(command, "CLIENT_JVMFLAGS=") {
		return false
	}
	return strings.Contains(command, "JVMFLAGS") || propertyName.MatchString(command)
}

// command takes the words of the next command, and what ended it.
func (s *shell) command() (words []string, end byte) {
	for s.text != "" {
		switch c := s.text[0]; c {
		case ' ', '\t':
			s.skip(1)
		case '\n', ';', '(', ')', '<', '>':
			s.skip(1)
			return words, c
		case '&', '|':
			operator := s.text[:len(s.text)-len(strings.TrimLeft(s.text, "&|"))]
			s.skip(len(operator))
			if operator == "&" { // in the background
				return words, ';'
			}
			return words, c
		case '#':
			s.skip(len(s.text) - len(strings.TrimLeftFunc(s.text, func(r rune) bool { return r != '\n' })))
		default:
			words = append(words, s.word(" \t\n;&|()<>"))
		}
	}
	return words, '\n'
}

// skip passes n bytes over.
func (s *shell) skip(n int) {
	n = min(n, len(s.text))
	s.line += strings.Count(s.text[:n], "\n")
	s.text = s.text[n:]
}

// word takes what is there up to one of the bytes of end, without its quotes and with the values of variables.
func (s *shell) word(end string) string {
	var b strings.Builder
	for s.text != "" && !strings.Contains(end, s.text[:1]) {
		switch c := s.text[0]; c {
		case '\'':
			quoted, _, _ := strings.Cut(s.text[1:], "'")
			b.WriteString(quoted)
			s.skip(len(quoted) + 2)
		case '"':
			s.skip(1)
			b.WriteString(s.word(`"`))
			s.skip(1)
		case '\\':
			s.escaped(&b, end == `"`)
		case '$':
			b.WriteString(s.expand())
		case '`':
			program, _, _ := strings.Cut(s.text[1:], "`")
			s.skip(len(program) + 2)
			b.WriteString(s.output(program))
		default:
			b.WriteByte(c)
			s.skip(1)
		}
	}
	return b.String()
}

// escaped takes a backslash and what is behind it. Within double quotes it is one, unless it has something to do.
func (s *shell) escaped(b *strings.Builder, quoted bool) {
	s.skip(1)
	if s.text == "" {
		return
	}
	c := s.text[0]
	s.skip(1)
	if quoted && !strings.ContainsRune("$`\"\\\n", rune(c)) {
		b.WriteByte('\\')
	}
	if c != '\n' { // which continues the line
		b.WriteByte(c)
	}
}

// expand takes $NAME, ${NAME}, ${NAME:-default}, ${NAME:+other} or $(program).
func (s *shell) expand() string {
	s.skip(1)
	switch {
	case strings.HasPrefix(s.text, "("):
		before := s.text
		for depth := 0; s.text != ""; {
			c := s.text[:1]
			s.skip(1)
			switch c {
			case "(":
				depth++
			case ")":
				depth--
			case `"`, "'":
				quoted, _, _ := strings.Cut(s.text, c)
				s.skip(len(quoted) + 1)
			}
			if depth == 0 {
				break
			}
		}
		return s.output(strings.TrimSuffix(before[1:len(before)-len(s.text)], ")"))
	case !strings.HasPrefix(s.text, "{"):
		name := s.name()
		if name == "" {
			return "$"
		}
		return s.get(name)
	}
	s.skip(1)
	name := s.name()
	operator := s.text[:len(s.text)-len(strings.TrimLeft(s.text, ":-+="))]
	s.skip(len(operator))
	other := s.word("}")
	s.skip(1)
	value := s.get(name)
	switch strings.TrimPrefix(operator, ":") {
	case "-", "=":
		if value == "" {
			return other
		}
	case "+":
		if value != "" {
			return other
		}
		return ""
	}
	if operator == "" && other != "" { // ${NAME%.*} and the like
		return unknowable
	}
	return value
}

// name takes a variable's name.
func (s *shell) name() string {
	rest := strings.TrimLeftFunc(s.text, func(r rune) bool {
		return r == '_' || r >= '0' && r <= '9' || r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z'
	})
	name := s.text[:len(s.text)-len(rest)]
	s.skip(len(name))
	return name
}

// assign does a command that only sets variables. ok is false if it does something else.
func (s *shell) assign(words []string) (ok bool) {
	exported := words[0] == "export"
	if exported {
		words = words[1:]
	}
	for _, w := range words {
		name, value, isSet := strings.Cut(w, "=")
		name, more := strings.CutSuffix(name, "+")
		switch {
		case name == "" || (&shell{text: name}).name() != name || !isSet && !exported:
			return false
		case more:
			s.vars[name] = s.get(name) + value
		case isSet:
			s.vars[name] = value
		}
	}
	return true
}
