package zoocfg

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"syscall"

	"mvdan.cc/sh/v3/syntax"

	"gopherwood/internal/platform/textfile"
)

// maxSourceDepth bounds how shell files source each other, and how command substitutions nest.
const maxSourceDepth = 4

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
	skipped    []Property // with the words of each line as the value
	warnings   []string
	unreadable []*Error // files, which may hold security settings

	file        string
	nesting     int      // files that have sourced it
	conditional bool     // one of them does so under a condition
	guarded     bool     // the current statement is under a condition, so the files that it names need not exist
	lastTest    []string // the words of the last test command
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

// source runs a file.
func (s *shell) source(file string, optional bool) {
	text, err := textfile.Read(file, maxFileBytes)
	if err == nil {
		s.file = file
		err = s.run(text)
	}
	s.noteError(file, "this file of JVM flags", optional, err)
}

// noteError records why a file cannot be read, unless it is optional and absent.
func (s *shell) noteError(file, what string, optional bool, err error) {
	absent := os.IsNotExist(err) || errors.Is(err, syscall.EISDIR)
	if err != nil && !(absent && (optional || strings.Contains(file, unknowable))) {
		s.unreadable = append(s.unreadable, unreadable(file, what, "provide a valid file, or stop using it", err))
	}
}

// include is the command "source". "[ -f FILE ] && . FILE" and the like are as good as unconditional.
func (s *shell) include(file string, conditional bool) {
	if s.nesting >= maxSourceDepth {
		return
	}
	inner := shell{getenv: s.getenv, vars: s.vars, nesting: s.nesting + 1, conditional: conditional}
	inner.source(file, s.guarded)
	s.skipped, s.warnings = append(s.skipped, inner.skipped...), append(s.warnings, inner.warnings...)
	s.unreadable = append(s.unreadable, inner.unreadable...)
}

// output is what the simplest commands print.
func (s *shell) output(commands []*syntax.Stmt) string {
	if len(commands) != 1 || len(commands[0].Redirs) > 0 {
		return unknowable
	}
	words, _, _ := s.split(commands[0])
	switch {
	case slices.Equal(words, []string{"hostname"}):
		if host, err := os.Hostname(); err == nil {
			return host
		}
	case len(words) == 2 && words[0] == "cat":
		text, err := textfile.Read(words[1], maxFileBytes)
		if err == nil {
			return strings.TrimRight(text, "\n")
		}
		s.noteError(words[1], "this file, which "+s.file+" uses,", s.guarded, err)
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

// run goes through a file, unless it has a syntax error.
func (s *shell) run(text string) error {
	// The parser needs UTF-8 even in comments.
	file, err := syntax.NewParser().Parse(strings.NewReader(strings.ToValidUTF8(text, "\ufffd")), "")
	if err != nil {
		return fmt.Errorf("shell syntax error at %w", err)
	}
	for _, stmt := range file.Stmts {
		s.statement(stmt, 0, s.conditional)
	}
	return nil
}

// statement runs a statement that is inside of depth compound commands, such as if and for.
func (s *shell) statement(stmt *syntax.Stmt, depth int, conditional bool) {
	if list, ok := stmt.Cmd.(*syntax.BinaryCmd); ok {
		s.statement(list.X, depth, conditional)
		s.statement(list.Y, depth, true)
		return
	}
	s.guarded = conditional
	words, source, body := s.split(stmt)
	line := int(stmt.Pos().Line())
	switch {
	case len(words) == 0:
	case len(words) > 1 && (words[0] == "." || words[0] == "source"):
		if strings.Contains(words[1], unknowable) {
			s.warnings = append(s.warnings, fmt.Sprintf("%s:%d sources a file whose path has the output of a command, "+
				"which is not run, so its JVM flags are ignored; use a literal path, or $ZOOCFGDIR", s.file, line))
		}
		s.include(words[1], conditional && (s.conditional || depth > 1 || !slices.Contains(s.lastTest, words[1])))
	case (conditional || len(body) > 0 || !s.assign(words)) && isAboutFlags(source):
		s.skipped = append(s.skipped, Property{File: s.file, Line: line, Value: strings.Join(words, " ")})
	}
	if slices.Contains(words, "[") || slices.Contains(words, "test") {
		s.lastTest = words
	}
	for _, inner := range body {
		s.statement(inner, depth+1, true)
	}
}

// isAboutFlags reports whether a command may change the server's options for Java.
func isAboutFlags(command string) bool {
	if strings.Contains(command, "CLIENT_JVMFLAGS=") {
		return false
	}
	return strings.Contains(command, "JVMFLAGS") || propertyName.MatchString(command)
}

// split returns a statement's own words, both expanded and as they are written, and the statements inside of it.
func (s *shell) split(stmt *syntax.Stmt) (words []string, source string, body []*syntax.Stmt) {
	var written strings.Builder
	add := func(word string, node syntax.Node) {
		words = append(words, word)
		_ = syntax.NewPrinter().Print(&written, node) // a Builder never fails
		written.WriteByte(' ')
	}
	syntax.Walk(stmt, func(node syntax.Node) bool {
		switch n := node.(type) {
		case *syntax.Stmt:
			if n != stmt {
				body = append(body, n)
				return false
			}
		case *syntax.TestClause:
			words = append(words, "test")
		case *syntax.DeclClause:
			words = append(words, n.Variant.Value)
		case *syntax.Assign:
			if n.Array != nil || n.Index != nil {
				add(unknowable, n)
			} else if !n.Naked {
				add(n.Name.Value+assignOperator[n.Append]+s.word(n.Value), n)
				return false
			}
		case *syntax.Word:
			add(s.word(n), n)
			return false
		}
		return true
	})
	return words, written.String(), body
}

var (
	assignOperator = map[bool]string{false: "=", true: "+="}
	escape         = regexp.MustCompile(`\\(.)`)
	quotedEscape   = regexp.MustCompile("\\\\([$`\"\\\\])") // within double quotes, other backslashes stay
)

// word is a word without its quotes, and with the values of variables.
func (s *shell) word(w *syntax.Word) string {
	if w == nil {
		return ""
	}
	return s.expand(w.Parts, escape)
}

// expand joins the parts of a word. The library's expansion would take unknowable for a value, and compute with it.
func (s *shell) expand(parts []syntax.WordPart, escapes *regexp.Regexp) string {
	var b strings.Builder
	for _, part := range parts {
		switch p := part.(type) {
		case *syntax.Lit:
			b.WriteString(escapes.ReplaceAllString(p.Value, "$1"))
		case *syntax.SglQuoted:
			b.WriteString(p.Value)
		case *syntax.DblQuoted:
			b.WriteString(s.expand(p.Parts, quotedEscape))
		case *syntax.ParamExp:
			b.WriteString(s.parameter(p))
		case *syntax.CmdSubst:
			b.WriteString(s.output(p.Stmts))
		default:
			b.WriteString(unknowable)
		}
	}
	return b.String()
}

// parameter expands $NAME, ${NAME}, ${NAME:-default}, ${NAME:+other} and ${NAME:?message}.
func (s *shell) parameter(p *syntax.ParamExp) string {
	if p.Param == nil || p.Excl || p.Length || p.Index != nil || p.Slice != nil || p.Repl != nil {
		return unknowable
	}
	value := s.get(p.Param.Value)
	if p.Exp == nil {
		return value
	}
	op := strings.TrimPrefix(p.Exp.Op.String(), ":")
	switch {
	case value == "" && (op == "-" || op == "="), value != "" && op == "+":
		return s.word(p.Exp.Word) // only if it is used, because it may read a file
	case op == "-", op == "=", op == "+", op == "?":
		return value
	}
	return unknowable // ${NAME%.*} and the like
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
		case !syntax.ValidName(name) || !isSet && !exported:
			return false
		case more:
			s.vars[name] = s.get(name) + value
		case isSet:
			s.vars[name] = value
		}
	}
	return true
}
