package zkcli

import (
	"slices"
	"strconv"
	"strings"

	"gopherwood/client"
)

// zkArgs are a command's arguments.
type zkArgs struct {
	options map[string]string
	words   []string
}

func (a zkArgs) has(option string) bool { _, ok := a.options[option]; return ok }

// word is an argument, or "" if there are not so many.
func (a zkArgs) word(i int) string {
	if i < len(a.words) {
		return a.words[i]
	}
	return ""
}

// version is the option -v; without it any will do.
func (a zkArgs) version() (int32, error) {
	text, ok := a.options["v"]
	if !ok {
		return client.AnyVersion, nil
	}
	n, err := strconv.ParseInt(text, 10, 32)
	if err != nil {
		return 0, fatalf("-v %s: a version is a number", text)
	}
	return int32(n), nil
}

// parser begins the messages about options, as in ZooKeeper.
const parser = "org.apache.commons.cli."

// readZKArgs tells options from other arguments. They may stand anywhere before "--", and a negative number is none.
// One that ends in ":" in options takes a value.
func readZKArgs(words, options []string) (a zkArgs, err error) {
	a.options = map[string]string{}
	for i := 0; i < len(words); i++ {
		name, dashed := strings.CutPrefix(words[i], "-")
		if name == "-" {
			a.words = append(a.words, words[i+1:]...)
			break
		}
		if _, err := strconv.Atoi(name); !dashed || name == "" || err == nil {
			a.words = append(a.words, words[i])
			continue
		}
		open, known := a.take(name, options)
		switch {
		case !known:
			return a, failf("%sUnrecognizedOptionException: Unrecognized option: %s", parser, words[i])
		case open == "":
		case i+1 == len(words):
			return a, failf("%sMissingArgumentException: Missing argument for option: %s", parser, open)
		default:
			i++
			a.options[open] = words[i]
		}
	}
	return a, nil
}

// take notes the options in one word: one, one with its value as in -v=1 or -v1, or several letters as in -es. open is
// the one whose value is the next word.
func (a zkArgs) take(word string, options []string) (open string, known bool) {
	if name, value, found := strings.Cut(word, "="); found && slices.Contains(options, name+":") {
		a.options[name] = value
		return "", true
	}
	for word != "" {
		switch first := word[:1]; {
		case slices.Contains(options, word+":"):
			return word, true
		case slices.Contains(options, first+":"):
			a.options[first] = word[1:]
			return "", true
		case !slices.Contains(options, first):
			return "", false
		default:
			a.options[first], word = "", word[1:]
		}
	}
	return "", true
}
