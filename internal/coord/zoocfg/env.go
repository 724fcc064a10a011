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

// takeEnvironment takes the system properties (-D) that Java would be started with: from the environment, and from the
// shell files in dir, which may change it. Properties without a meaning here are in Properties.
func (c *Config) takeEnvironment(getenv func(string) string, dir string) error {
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
		return vars.unreadable[0]
	}
	c.Warnings = append(c.Warnings, vars.warnings...)
	variables := FlagVariables()
	if _, set := vars.vars[debianVariable]; set {
		variables = slices.Insert(variables, 2, debianVariable)
	}
	var order []string
	from := map[string]string{}
	c.System = map[string]string{"user.home": getenv("HOME"), "user.name": getenv("USER"), "file.separator": "/"}
	for _, variable := range variables {
		options, err := javaOptions(variable, vars.get(variable))
		if err != nil {
			return err
		}
		for _, option := range options {
			if property, ok := strings.CutPrefix(option, "-D"); ok {
				name, value, _ := strings.Cut(property, "=")
				c.System[name], from[name] = value, variable
				order = append(slices.DeleteFunc(order, func(n string) bool { return n == name }), name)
			} else {
				c.warnOfOption(variable, option)
			}
		}
	}
	for _, name := range order {
		if bad := c.takeProperty(name, c.System[name]); bad != "" {
			if err := (&Error{File: from[name], Text: bad}); !c.Secure.deferMistake(strings.TrimPrefix(name, systemPrefix), err) {
				return err
			}
		}
	}
	return c.checkSkipped(vars.skipped)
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

// warnOfOption names the options of the JVM that somebody may rely on.
func (c *Config) warnOfOption(variable, option string) {
	switch agent, _, _ := strings.Cut(option, "="); {
	case strings.HasPrefix(option, "-javaagent:"):
		c.Warnings = append(c.Warnings, fmt.Sprintf("%s in %s is ignored, because there is no JVM; in place of a JMX exporter, "+
			"scrape /metrics on the admin port, or set metricsProvider.httpPort to the exporter's port", agent, variable))
	case strings.HasPrefix(option, unknowable):
		c.Warnings = append(c.Warnings, fmt.Sprintf("%s has the output of a command, which is not run; use literal values", variable))
	}
}

// checkSkipped refuses to run without a security setting that a shell file may make, and warns of other flags there.
func (c *Config) checkSkipped(skipped []skippedLine) error {
	for _, line := range skipped {
		for _, match := range propertyName.FindAllStringSubmatch(line.text, -1) {
			if key := strings.TrimPrefix(match[1], systemPrefix); protects(key) && !fileKeys[key] && !c.given[key] {
				return &Error{File: line.file, Line: line.number, Text: fmt.Sprintf("-D%s is set under a condition or by a command, which is not "+
					"evaluated, and the server would run without it; set it unconditionally, or remove it", match[1])}
			}
		}
		c.Warnings = append(c.Warnings, fmt.Sprintf("%s:%d sets JVM flags with a condition or a command, which is not evaluated; use literal values", line.file, line.number))
	}
	return nil
}

var propertyName = regexp.MustCompile(`-D([\w.-]+)=`)

// isJDKSecurity reports whether a system property configures the JDK's own TLS.
func isJDKSecurity(name string) bool {
	return name == "java.security.properties" || slices.ContainsFunc([]string{"jdk.tls.", "jdk.certpath.", "javax.net.ssl."}, func(prefix string) bool {
		return strings.HasPrefix(name, prefix)
	})
}

// takeProperty takes a system property, unless the file has that key: it wins, as in ZooKeeper.
func (c *Config) takeProperty(name, value string) (bad string) {
	if isJDKSecurity(name) {
		c.Warnings = append(c.Warnings, fmt.Sprintf("-D%s is ignored, because there is no JDK; configure TLS with the ssl.* and ssl.quorum.* keys", name))
		return ""
	}
	key := name
	if !bareProperties[name] {
		var ok bool
		if key, ok = strings.CutPrefix(name, systemPrefix); !ok || bareProperties[key] || fileKeys[key] {
			if fileKeys[key] && protects(key) {
				c.Warnings = append(c.Warnings, fmt.Sprintf("-D%s is ignored, as in ZooKeeper; write %s in the configuration file to apply it", name, key))
				return ""
			}
			c.Properties = append(c.Properties, name)
			return ""
		}
	}
	_, honoured := keyOf(key)
	switch {
	case !honoured && !isFamily(key) && !pending[key]:
		c.Properties = append(c.Properties, name)
		return ""
	case c.given[key] && !bareProperties[name] && key != historyExcludeKey:
		return ""
	}
	if strings.Contains(value, unknowable) && protects(key) {
		return fmt.Sprintf("-D%s uses the output of a command, which is not run; use a literal value", name)
	}
	if strings.Contains(value, unknowable) {
		c.Warnings = append(c.Warnings, fmt.Sprintf("-D%s is ignored because it uses command substitution; use a literal value", name))
		return ""
	}
	c.Security.JAASFromJVM = c.Security.JAASFromJVM || key == "java.security.auth.login.config"
	return c.take("-D"+name, key, value)
}
