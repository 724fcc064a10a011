package zoocfg

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"gopherwood/internal/platform/textfile"
)

// FlagVariables are the variables with options for Java, in the order of its command line: those that Java reads itself, and
// those of ZooKeeper's and Kafka's scripts. Of a property that is given twice, the last one counts.
func FlagVariables() []string {
	return slices.Concat([]string{"JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "SERVER_JVMFLAGS"}, KafkaVariables(), []string{"JVMFLAGS", "_JAVA_OPTIONS"})
}

// KafkaVariables are those of FlagVariables that only Kafka's scripts read.
func KafkaVariables() []string {
	return []string{"KAFKA_HEAP_OPTS", "KAFKA_JVM_PERFORMANCE_OPTS", "KAFKA_GC_LOG_OPTS", "KAFKA_JMX_OPTS", "KAFKA_LOG4J_OPTS", "KAFKA_OPTS", "EXTRA_ARGS"}
}

// debianVariable counts only if a shell file sets it, as Debian's does.
const debianVariable = "JAVA_OPTS"

// The shell files beside a zoo.cfg that start scripts read first, in their order.
var shellFiles = []string{"environment", "zookeeper-env.sh", "java.env"}

// JVM is what Java would be started with.
type JVM struct {
	System      map[string]string // all system properties
	Properties  []Property        // those of the options, in order, except for the JDK's own
	Unevaluated []Property        // without values: those that a condition or a command in a shell file may set
	Warnings    []string
}

// ReadJVM finds the system properties (-D) in the environment, and in the shell files in dir, which may change it.
func ReadJVM(getenv func(string) string, dir string) (*JVM, error) {
	vars := newShell(getenv, dir)
	for _, name := range shellFiles {
		if dir != "" {
			file := filepath.Join(dir, name)
			// A dangling link or a directory is what a failed mount leaves, but "environment" is a common name.
			info, err := os.Lstat(file)
			vars.source(file, err != nil || info.IsDir() && name == "environment")
		}
	}
	if len(vars.unreadable) > 0 {
		return nil, vars.unreadable[0]
	}
	variables := FlagVariables()
	if _, set := vars.vars[debianVariable]; set {
		variables = slices.Insert(variables, 2, debianVariable)
	}
	j := &JVM{Warnings: vars.warnings}
	j.System = map[string]string{"user.home": getenv("HOME"), "user.name": getenv("USER"), "file.separator": "/"}
	for _, variable := range variables {
		options, err := javaOptions(variable, vars.get(variable))
		if err != nil {
			return nil, err
		}
		for _, option := range options {
			j.add(variable, option)
		}
	}
	for _, line := range vars.skipped {
		j.warn("%s:%d sets JVM flags with a condition or a command, which is not evaluated; use literal values",
			line.File, line.Line)
		for _, match := range propertyName.FindAllStringSubmatch(line.Value, -1) {
			j.Unevaluated = append(j.Unevaluated, Property{File: line.File, Line: line.Line, Key: match[1]})
		}
	}
	return j, nil
}

// javaOptions splits a variable into options, and reads those of an @file.
func javaOptions(variable, value string) (options []string, err error) {
	words := strings.Fields(value)
	if strings.HasSuffix(variable, "_OPTIONS") { // Java splits these itself
		words = quotedFields(value)
	}
	for _, word := range words {
		file, isFile := strings.CutPrefix(word, "@")
		if !isFile {
			options = append(options, word)
			continue
		}
		text, err := textfile.Read(file, maxFileBytes)
		if err != nil {
			return nil, unreadable(file, "the argument file that "+variable+" names", "correct its path", err)
		}
		for line := range strings.Lines(text) {
			if !strings.HasPrefix(strings.TrimSpace(line), "#") {
				options = append(options, quotedFields(line)...)
			}
		}
	}
	return options, nil
}

var quotedField = regexp.MustCompile(`(?:"[^"]*"|'[^']*'|\S)+`)
var quotedPart = regexp.MustCompile(`"([^"]*)"|'([^']*)'`)

func quotedFields(s string) []string {
	fields := quotedField.FindAllString(s, -1)
	for i, field := range fields {
		fields[i] = quotedPart.ReplaceAllString(field, "$1$2")
	}
	return fields
}

// add takes a system property, and warns of the other options that somebody may rely on.
func (j *JVM) add(variable, option string) {
	head, value, _ := strings.Cut(option, "=")
	switch name, isProperty := strings.CutPrefix(head, "-D"); {
	case isProperty:
		_, repeated := j.System[name]
		j.System[name] = value
		if !jdkSecurity.MatchString(name) {
			j.Properties = slices.DeleteFunc(j.Properties, func(p Property) bool { return p.Key == name })
			j.Properties = append(j.Properties, Property{File: variable, Key: name, Value: value})
		} else if !repeated {
			j.warn("-D%s is ignored, because there is no JDK; configure TLS with the ssl.* and ssl.quorum.* keys", name)
		}
	case strings.HasPrefix(option, "-javaagent:"):
		j.warn("%s in %s is ignored, because there is no JVM; in place of a JMX exporter, "+
			"scrape /metrics on the admin port, or set metricsProvider.httpPort to the exporter's port", head, variable)
	case strings.HasPrefix(option, unknowable):
		j.warn("%s has the output of a command, which is not run; use literal values", variable)
	}
}

func (j *JVM) warn(format string, args ...any) {
	j.Warnings = append(j.Warnings, fmt.Sprintf(format, args...))
}

// UsesCommand reports whether the value of a system property has the output of a command, which is not run.
func UsesCommand(value string) bool { return strings.Contains(value, unknowable) }

var propertyName = regexp.MustCompile(`-D([\w.-]+)=`)

// jdkSecurity matches the system properties that configure the JDK's own TLS.
var jdkSecurity = regexp.MustCompile(`^(java\.security\.properties$|jdk\.tls\.|jdk\.certpath\.|javax\.net\.ssl\.)`)
