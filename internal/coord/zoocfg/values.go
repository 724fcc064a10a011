package zoocfg

import "gopherwood/internal/platform/textfile"

// ReadValues returns the keys and values of a zoo.cfg as they are written, for looking at the file of another server.
// Unlike Load it refuses no value, and reads no other file. The error is an *Error.
func ReadValues(path string) (map[string]string, error) {
	text, err := textfile.Read(path, maxFileBytes)
	if err != nil {
		return nil, unreadable(path, "the configuration file", "give the path of a zoo.cfg", err)
	}
	values := make(map[string]string)
	for _, p := range properties(text) {
		values[p.key] = p.value
	}
	return values, nil
}
