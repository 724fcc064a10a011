package wire

import (
	"errors"
	"io/fs"
	"testing"

	"gopherwood/internal/platform/errclass"
)

// A command's exit code follows from the class.
func TestOnlyAForbiddenRequestIsDenied(t *testing.T) {
	for _, target := range []error{ErrForbidden, fs.ErrPermission, errclass.Denied} {
		if !errors.Is(Refused(Forbidden, "no"), target) || errors.Is(Refused(Forbidden+1, "no"), target) {
			t.Errorf("%q does not tell a forbidden request from another refusal", target)
		}
	}
}
