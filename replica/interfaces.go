package replica

import (
	"fmt"
	"log/slog"
	"reflect"
	"slices"

	"gopherwood/internal/engine/admission"
)

// An optional interface disappears without a compile error: behind a wrapper, or when a method's signature changes. The data
// directory therefore records which ones its state machine had.

// interfacesOf names the optional interfaces of sm, apart from Durable.
func interfacesOf(sm StateMachine) (names []string) {
	for _, t := range []reflect.Type{
		reflect.TypeFor[Batcher](), reflect.TypeFor[Digester](), reflect.TypeFor[LeaderObserver](),
		reflect.TypeFor[MembersObserver](), reflect.TypeFor[MessageHandler](), reflect.TypeFor[Ticker](),
	} {
		if reflect.TypeOf(sm).Implements(t) {
			names = append(names, t.Name())
		}
	}
	return names
}

const durableHint = "forward Open, Commit and Flush through every wrapper, and check it with `var _ replica.Durable = (*yourType)(nil)`"

// checkNearlyDurable refuses a state machine that is evidently meant to be Durable, and warns of one that may be.
func checkNearlyDurable(sm StateMachine, log *slog.Logger) error {
	if _, ok := sm.(Durable); ok {
		return nil
	}
	_, opens := sm.(interface{ Open() ([]byte, error) })
	_, commits := sm.(interface{ Commit([]byte) error })
	_, flushes := sm.(interface{ Flush() error })
	if opens && commits {
		return fmt.Errorf("replica: %T has Durable's Open and Commit, but no method Flush() error, so a restart would apply commands to its database again; %s", sm, durableHint)
	}
	if flushes && (opens || commits) {
		log.Warn("the state machine implements only a part of Durable; if it has a database, a restart applies commands to it again; "+durableHint, "machine", fmt.Sprintf("%T", sm))
	}
	if v := reflect.Indirect(reflect.ValueOf(sm)); v.Kind() == reflect.Struct {
		for field, value := range v.Fields() {
			if field.Anonymous && value.Kind() == reflect.Interface && !value.IsNil() && value.Elem().Type().Implements(reflect.TypeFor[Durable]()) {
				log.Warn("the state machine is not Durable, but wraps one that is; a restart applies commands to its database again; "+durableHint, "machine", fmt.Sprintf("%T", sm))
			}
		}
	}
	return nil
}

// errDurableHidden is for a state machine that is not Durable, and the log of one that was.
func errDurableHidden(dir, was, is string) error {
	return fmt.Errorf("replica: %w: %s belongs to a Durable state machine (%s), and %s is not Durable, so commands would be applied twice; %s. "+
		"To keep the state in memory from now on, start with an empty data directory if other members have the state, or else restore a backup",
		ErrDatabaseMismatch, dir, was, is, durableHint)
}

// compareOwner compares this start with what the last one has recorded, before anything is overwritten.
func (d *directory) compareOwner() admission.Owner {
	was := &d.local
	if was.Name != "" && d.name != "" && was.Name != d.name {
		return admission.OwnerOtherName
	}
	if was.Name != "" && d.name == "" {
		d.logger.Warn("this server was started without the name that its data directory had; any service can now use the directory, and join it", "was", was.Name, "machine", d.machine)
	}
	if was.Durable && !d.durable {
		return admission.OwnerWasDurable
	}
	if gone := slices.DeleteFunc(slices.Clone(was.Interfaces), func(name string) bool { return slices.Contains(d.interfaces, name) }); len(gone) > 0 {
		d.logger.Error("the state machine no longer implements interfaces that it had at the last start, so their methods are not called; "+
			"unless that is intended, forward them through every wrapper", "machine", d.machine, "was", was.Machine, "interfaces", gone)
	}
	return 0
}
