package fsm

import (
	"fmt"
	"log/slog"
	"reflect"

	"gopherwood/internal/engine/node"
)

// Durable is a state machine that keeps its state in a database. The public replica.Durable has the contract.
type Durable interface {
	Open() (mark []byte, err error)
	node.Durable
}

// Machine is a state machine with the optional interfaces that it implements. The others are nil.
type Machine struct {
	node.StateMachine
	Name            string // its Go type, or what its method MachineName returns. Data directories and backups store it
	Batcher         node.Batcher
	Digester        node.Digester
	Durable         Durable
	LeaderObserver  node.LeaderObserver
	MembersObserver node.MembersObserver
	MessageHandler  node.MessageHandler
	Ticker          node.Ticker

	value any // that implements them
}

// Describe looks up the optional interfaces of sm. It returns nil for nil, and a *Machine as it is.
func Describe(sm node.StateMachine) *Machine {
	if m, ok := sm.(*Machine); ok || sm == nil {
		return m
	}
	m := DescribeAdapter(sm, sm)
	if named, ok := sm.(interface{ MachineName() string }); ok {
		m.Name = named.MachineName()
	}
	return m
}

// DescribeAdapter is Describe for an adapter. The name and the optional interfaces are those of the adapted value.
func DescribeAdapter(adapter node.StateMachine, value any) *Machine {
	m := &Machine{StateMachine: adapter, Name: fmt.Sprintf("%T", value), value: value}
	m.Batcher, _ = value.(node.Batcher)
	m.Digester, _ = value.(node.Digester)
	m.Durable, _ = value.(Durable)
	m.LeaderObserver, _ = value.(node.LeaderObserver)
	m.MembersObserver, _ = value.(node.MembersObserver)
	m.MessageHandler, _ = value.(node.MessageHandler)
	m.Ticker, _ = value.(node.Ticker)
	return m
}

// Interfaces names the optional interfaces, apart from Durable. One can disappear without a compile error, behind a
// wrapper or when a method's signature changes, so the data directory records them.
func (m *Machine) Interfaces() (names []string) {
	for field, value := range reflect.ValueOf(m).Elem().Fields() {
		optional := field.IsExported() && !field.Anonymous && value.Kind() == reflect.Interface
		if optional && field.Name != "Durable" && !value.IsNil() {
			names = append(names, field.Name)
		}
	}
	return names
}

// DurableHint ends messages about a state machine that has ceased to be Durable.
const DurableHint = "forward Open, Commit and Flush through every wrapper, and check it with `var _ replica.Durable = (*yourType)(nil)`"

// CheckNearlyDurable refuses a state machine that is evidently meant to be Durable, and warns of one that may be.
func (m *Machine) CheckNearlyDurable(log *slog.Logger) error {
	sm := m.value
	if m.Durable != nil {
		return nil
	}
	_, opens := sm.(interface{ Open() ([]byte, error) })
	_, commits := sm.(interface{ Commit([]byte) error })
	_, flushes := sm.(interface{ Flush() error })
	if opens && commits {
		return fmt.Errorf("replica: %T has Durable's Open and Commit, but no method Flush() error, so a restart would apply commands to its database again; %s", sm, DurableHint)
	}
	if flushes && (opens || commits) {
		log.Warn("the state machine implements only a part of Durable; if it has a database, a restart applies commands to it again; "+DurableHint, "machine", m.Name)
	}
	if v := reflect.Indirect(reflect.ValueOf(sm)); v.Kind() == reflect.Struct {
		for field, value := range v.Fields() {
			if field.Anonymous && value.Kind() == reflect.Interface && !value.IsNil() && value.Elem().Type().Implements(reflect.TypeFor[Durable]()) {
				log.Warn("the state machine is not Durable, but wraps one that is; a restart applies commands to its database again; "+DurableHint, "machine", m.Name)
			}
		}
	}
	return nil
}
