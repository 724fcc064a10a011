package admin

import "testing"

func TestNameIsEscapedInLabels(t *testing.T) {
	e := exposition{service: `a"} \ é`}
	e.sample("term", 3, label("kind", "voter"))
	if want := `replica_term{kind="voter",name="a\"} \\ é"} 3` + "\n"; e.String() != want {
		t.Errorf("got %s, want %s", e.String(), want)
	}
}
