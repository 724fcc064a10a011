package timetext

import (
	"encoding/binary"
	"os"
	"regexp"
	"time"
)

var posixZone = regexp.MustCompile(`^(?:[A-Za-z]{3,}|<[-+\w]+>)[-+]?\d`)

// UsePOSIXZone makes a rule in TZ, such as JST-9, the local zone, as it is for date(1). Go would take it for UTC.
func UsePOSIXZone() {
	if zone := posixLocation(os.Getenv("TZ")); zone != nil {
		time.Local = zone
	}
}

// posixLocation returns nil for anything but a rule. It builds a file without transitions, whose footer is the rule (RFC 8536).
func posixLocation(rule string) *time.Location {
	if !posixZone.MatchString(rule) {
		return nil
	}
	if _, err := time.LoadLocation(rule); err == nil { // such as EST5EDT
		return nil
	}
	block := append([]byte("TZif2"), make([]byte, 15+4*4)...)
	block = binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(block, 1), 4) // one type, and its name
	block = append(block, "\x00\x00\x00\x00\x00\x00UTC\x00"...)
	zone, _ := time.LoadLocationFromTZData("Local", []byte(string(block)+string(block)+"\n"+rule+"\n")) // then it is nil
	return zone
}
