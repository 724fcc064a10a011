package socktest

import "testing"

// TestSideBySide: two processes never get the same port, however many they ask for.
func TestSideBySide(t *testing.T) {
	var blocks [2]block
	owner := make(map[int]int)
	for range 2 * blockPorts {
		for i := range blocks {
			port, err := blocks[i].port()
			if err != nil {
				t.Fatal(err)
			}
			if other, known := owner[port]; known && other != i {
				t.Fatalf("both get port %d", port)
			}
			owner[port] = i
		}
	}
	for i := range blocks {
		blocks[i].first.Close()
	}
}
