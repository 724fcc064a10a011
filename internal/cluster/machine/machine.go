// Package machine names the state machines of Gopherwood's own services. Data directories, backups and a member's
// status hold these names, so they never change.
package machine

// The names, as package replica records them.
const (
	Coordination = "*server.Server"
	Ark          = "*masters.State"
)

// Title is what messages call a state machine.
func Title(name string) string {
	switch name {
	case Ark:
		return "Ark's metadata service"
	case Coordination:
		return "the coordination service"
	}
	return name
}
