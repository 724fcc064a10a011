package member

import (
	"slices"
	"testing"
)

func TestReplacedBy(t *testing.T) {
	old, _ := ParseConfig("server.1=a:2888:3888:participant\nserver.2=b:2888:3888:observer\nversion=1")
	for now, want := range map[string]bool{
		"server.128=x:2888:3888:participant":                                     true,
		"server.128=x:2888:3888:participant\nserver.1=a:2888:3888:observer":      true,
		"server.128=x:2888:3888:participant\nserver.1=a:2888:3888:participant":   false,
		"server.1=a:2888:3888:participant":                                       false,
		"server.1=a:2888:3888:participant\nserver.2=b:2888:3888:participant":     false,
		"server.2=b:2888:3888:participant\nserver.3=other:2888:3888:participant": false,
		"server.128=x:2888:3888:observer":                                        false,
		"":                                                                       false,
	} {
		lines, _ := ParseConfig(now)
		if got := old.ReplacedBy(lines); got != want {
			t.Errorf("%q replaces them: %v, want %v", now, got, want)
		}
	}
}

func TestVoters(t *testing.T) {
	lines, _ := ParseConfig("server.10=c:2888:3888:participant\nserver.2=b:2888:3888:observer\nserver.1=a:2888:3888:participant\nversion=1")
	if got := lines.Voters(); !slices.Equal(got, []Line{lines[1], lines[10]}) {
		t.Errorf("voters: %+v", got)
	}
}
