package replica

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"go/ast"
	"go/doc"
	"go/parser"
	"go/token"
	"maps"
	"path/filepath"
	"reflect"
	"regexp"
	"testing"
	"time"

	"gopherwood/internal/engine/fsm"
	"gopherwood/internal/engine/meter"
	"gopherwood/internal/engine/node"
	"gopherwood/internal/engine/offline"
	engine "gopherwood/internal/engine/replica"
)

// filled returns a T in which every exported field, at any depth, has a value of its own. Interfaces stay nil.
func filled[T any]() (v T) {
	fill(reflect.ValueOf(&v).Elem(), new(int))
	return v
}

func fill(v reflect.Value, count *int) {
	*count++
	switch v.Kind() {
	case reflect.Bool:
		v.SetBool(true)
	case reflect.String:
		v.SetString(fmt.Sprint(*count))
	case reflect.Map:
		v.Set(reflect.MakeMap(v.Type()))
	case reflect.Func:
		v.Set(reflect.MakeFunc(v.Type(), nil))
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fill(v.Index(0), count)
	case reflect.Struct:
		for field, value := range v.Fields() {
			if field.IsExported() {
				fill(value, count)
			}
		}
	case reflect.Interface:
	default:
		v.Set(reflect.ValueOf(*count).Convert(v.Type()))
	}
}

func TestLogKeepsEveryField(t *testing.T) {
	log := filled[offline.Log]()
	if behind, _ := logOf(log, nil); !behind.Entries[0].Uncommitted {
		t.Errorf("entry %d is not marked, with the commit index %d", log.Entries[0].Index, log.Commit)
	}
	log.Commit = log.Entries[0].Index
	publicLog, _ := logOf(log, nil)
	entry := log.Entries[0]
	if got, want := publicLog.Entries[0].Commands[0].ID, log.IDOf(entry.Index, entry.Commands[0]); got != want {
		t.Errorf("the first command has ID %v, want %v", got, want)
	}
	for _, e := range publicLog.Entries {
		for i := range e.Commands {
			e.Commands[i].ID = CommandID{}
		}
	}
	internal, _ := json.Marshal(log)
	public, err := json.Marshal(struct {
		Ensemble, Commit uint64
		Log
	}{log.Ensemble, log.Commit, publicLog})
	if err != nil || !bytes.Equal(internal, public) {
		t.Errorf("the runtime's\n%s\nbecomes\n%s (%v)", internal, public, err)
	}
}

// flatten collects the fields of v, at any depth, by their paths. Embedded structs add nothing to a path.
func flatten(v reflect.Value, path string, into map[string]string) {
	switch d, isDuration := v.Interface().(time.Duration); {
	case isDuration && (path == ".TimeAhead" || path == ".ApplyLag"):
		into[path] = fmt.Sprint(int64(d))
	case isDuration:
		into[path+"Ms"] = fmt.Sprint(d.Milliseconds())
	case v.Kind() == reflect.Struct:
		for field, value := range v.Fields() {
			if field.Anonymous || field.Name == "Application" {
				flatten(value, path, into)
			} else {
				flatten(value, path+"."+field.Name, into)
			}
		}
	case v.Kind() == reflect.Slice && v.Len() > 0:
		flatten(v.Index(0), path, into)
	case v.CanUint():
		into[path] = fmt.Sprint(v.Uint())
	default:
		into[path] = fmt.Sprint(v)
	}
}

func TestStatusKeepsEveryField(t *testing.T) {
	status, internal, public := filled[engine.Status](), map[string]string{}, map[string]string{}
	flatten(reflect.ValueOf(status), "", internal)
	flatten(reflect.ValueOf(statusOf(status)), "", public)
	internal[".QuorumConnected"] = internal[".QuorumPresent"]
	notPublic := regexp.MustCompile(
		`^\.(QuorumPresent|LagTicks|Lists|Foreign|OtherServices|FailedLogins|LeftBehind|Ancestors)\b`)
	maps.DeleteFunc(internal, func(path, _ string) bool { return notPublic.MatchString(path) })
	if !maps.Equal(internal, public) {
		t.Errorf("the runtime's\n%v\nbecomes\n%v", internal, public)
	}
}

func TestSettingsKeepEveryField(t *testing.T) {
	config, restore := filled[Config](), filled[RestoreConfig]()
	for _, pair := range [][2]any{{config, config.internal()}, {restore, restore.internal()}} {
		for field, public := range reflect.ValueOf(pair[0]).Fields() {
			name := field.Name
			if name == "TLS" {
				name = "TLSFiles"
			}
			internal := reflect.ValueOf(pair[1]).FieldByName(name)
			differs := public.Kind() != reflect.Func && fmt.Sprint(public) != fmt.Sprint(internal)
			if differs || public.IsZero() != internal.IsZero() {
				t.Errorf("%T.%s: %v becomes %v", pair[0], field.Name, public, internal)
			}
		}
	}
}

// The constants are spelled out, so that go doc shows their values.
func TestConstantsAreTheRuntimes(t *testing.T) {
	public := []int64{MaxCommandBytes, MaxLogEntries, MaxPriority, MaxTermFloor, int64(Loading), int64(Running)}
	internal := []int64{
		engine.MaxCommandBytes, offline.MaxLogEntries, node.MaxPriority, offline.MaxTermFloor,
		int64(meter.Loading), int64(meter.Running),
	}
	if !reflect.DeepEqual(public, internal) {
		t.Errorf("%v, but the runtime has %v", public, internal)
	}
}

// go doc shows neither the fields nor the methods of an alias, so its comment has to.
func TestAliasesAreDocumented(t *testing.T) {
	aliases := map[string]any{
		"BackupInfo": &BackupInfo{}, "Certificate": &Certificate{}, "CommandID": &CommandID{},
		"MachineError": &MachineError{}, "NotSyncedError": &NotSyncedError{}, "Survivor": &Survivor{}, "Term": &Term{},
	}
	comments := typeComments(t)
	for name, value := range aliases {
		var members []string
		for field := range reflect.TypeOf(value).Elem().Fields() {
			members = append(members, field.Name)
		}
		for method := range reflect.TypeOf(value).Methods() {
			members = append(members, method.Name)
		}
		for _, member := range members {
			named := regexp.MustCompile(`\b` + member + `\b`).MatchString(comments[name])
			if !named && token.IsExported(member) && member != "Error" {
				t.Errorf("the comment of %s does not name %s", name, member)
			}
		}
	}
}

// typeComments returns the comments of this package's types, by name.
func typeComments(t *testing.T) map[string]string {
	names, _ := filepath.Glob("*.go") // the pattern is valid
	positions := token.NewFileSet()
	var files []*ast.File
	for _, name := range names {
		file, err := parser.ParseFile(positions, name, nil, parser.ParseComments)
		if err != nil {
			t.Fatal(err)
		}
		files = append(files, file)
	}
	docs, err := doc.NewFromFiles(positions, files, "replica")
	if err != nil {
		t.Fatal(err)
	}
	comments := map[string]string{}
	for _, described := range docs.Types {
		comments[described.Name] = described.Doc
	}
	return comments
}

func TestErrorsHavePublicTypes(t *testing.T) {
	cause := errors.New("the cause")
	checkExported(t, &fsm.Error{Method: "View", Err: cause}, &MachineError{Method: "View", Err: cause})
	checkExported(t, &engine.NotLeaderError{Leader: engine.Member{ServerID: 2}}, &NotLeaderError{Member{ServerID: 2}})
	checkExported(t, &engine.NotSyncedError{Servers: []uint16{3}}, &NotSyncedError{Servers: []uint16{3}})
	if err := exported(ErrClosed); err != ErrClosed {
		t.Errorf("ErrClosed becomes %#v", err)
	}
}

func checkExported[E error](t *testing.T, internal error, want E) {
	t.Helper()
	if got := exported(internal); !reflect.DeepEqual(got, want) || got.Error() != internal.Error() {
		t.Errorf("%v becomes %#v", internal, got)
	}
	wrapped := fmt.Errorf("%w (%w)", internal, ErrBusy)
	err := exported(wrapped)
	got, _ := errors.AsType[E](err)
	if !reflect.DeepEqual(got, want) || !errors.Is(err, ErrBusy) || err.Error() != wrapped.Error() {
		t.Errorf("%v becomes %#v", wrapped, err)
	}
}
