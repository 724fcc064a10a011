package service

import (
	"strings"
	"testing"
)

func TestClientKeepsToItsDeployment(t *testing.T) {
	t.Parallel()
	production, staging := standalone(t, Options{}), standalone(t, Options{})
	client := clientOf(t, production)
	got(add.Do(bounded(t), client, "a")).is(t, 1)
	got(add.Do(bounded(t), clientOf(t, staging), "b")).is(t, 1) // its session has the same ID
	client.members, client.current = []string{staging.options.Advertise}, staging.options.Advertise

	if n, err := add.Do(briefly(t), client, "b"); err == nil {
		t.Errorf("the other deployment has answered %d", n)
	}
	got(total.Read(briefly(t), client, "b")).fails(t, ErrUnavailable)
	got(total.Read(bounded(t), staging, "b")).is(t, 1)
}

func TestSequenceNumberOfAnotherCommandIsRefused(t *testing.T) {
	s := newStepped()
	session := s.open(t)
	step[int](s, request{op: add.op, session: session, sequence: 1}, "a").is(t, 1)
	step[string](s, request{op: sign.op, session: session, sequence: 1}, none{}).fails(t, ErrInvalid)
	step[int](s, request{op: add.op, session: session, sequence: 1}, "a").is(t, 1)
}

func TestQueryThatPanicsReturnsAnError(t *testing.T) {
	t.Parallel()
	client := clientOf(t, standalone(t, Options{}))
	if _, err := crash.Read(bounded(t), client, none{}); err == nil || !strings.Contains(err.Error(), "panicked: crashed") {
		t.Fatalf("got %v", err)
	}
	got(add.Do(bounded(t), client, "a")).is(t, 1)
}
