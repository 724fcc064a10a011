package tree

import "strings"

// distinguished are the attribute types of a distinguished name that Java reads by name (AVAKeyword). Others are written as numbers.
const distinguished = " CN C L S ST O OU T IP STREET DC DNQUALIFIER DNQ SURNAME GIVENNAME INITIALS GENERATION EMAIL EMAILADDRESS UID SERIALNUMBER "

// escapable are the characters that may follow a backslash in a value; two hexadecimal digits may, too.
const escapable = ",=\n+<>#;\\\" "

const hexDigits = "0123456789abcdefABCDEF"

// isDistinguishedName says whether s is a name that an x509 entry may have, in the form of RFC 2253 or RFC 1779 (X509AuthenticationProvider.isValid
// asks X500Principal). The empty name is one.
func isDistinguishedName(s string) bool {
	for s != "" {
		name, value, ok := strings.Cut(s, "=")
		if !ok || !isAttributeType(strings.TrimSpace(name)) {
			return false
		}
		rest, ok := skipValue(strings.TrimLeft(value, " \n"))
		if !ok || len(rest) < 2 || !strings.Contains(",;+", rest[:1]) { // no other attribute follows
			return ok && rest == ""
		}
		s = rest[1:]
	}
	return true
}

func isAttributeType(s string) bool {
	s = strings.ToUpper(s)
	if strings.Contains(distinguished, " "+s+" ") && s != "" && !strings.Contains(s, " ") {
		return true
	}
	s = strings.TrimPrefix(s, "OID.")
	parts := strings.Split(s, ".")
	for _, p := range parts {
		if p == "" || strings.Trim(p, "0123456789") != "" || (len(p) > 1 && p[0] == '0') {
			return false
		}
	}
	return len(parts) > 1 && len(parts[0]) == 1 && parts[0] <= "2"
}

// skipValue returns what follows the value that s begins with: text in quotation marks, "#" and hexadecimal digits, or
// plain text.
func skipValue(s string) (rest string, ok bool) {
	if text, quoted := strings.CutPrefix(s, `"`); quoted {
		rest, ok = strings.CutPrefix(skipText(text, `"`), `"`)
		return strings.TrimLeft(rest, " \n"), ok
	}
	rest = skipText(s, `,;+<>"`)
	digits, isHex := strings.CutPrefix(s[:len(s)-len(rest)], "#")
	digits = strings.TrimSpace(digits)
	return rest, !isHex || digits != "" && len(digits)%2 == 0 && strings.Trim(digits, hexDigits) == ""
}

// skipText returns s from the first of ends that is not escaped, or from the first invalid escape.
func skipText(s, ends string) string {
	for s != "" && strings.IndexByte(ends, s[0]) < 0 {
		switch {
		case s[0] != '\\':
			s = s[1:]
		case len(s) > 2 && strings.Trim(s[1:3], hexDigits) == "":
			s = s[3:]
		case len(s) > 1 && strings.IndexByte(escapable, s[1]) >= 0:
			s = s[2:]
		default:
			return s
		}
	}
	return s
}
