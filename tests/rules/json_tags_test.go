package rules

import (
	"go/ast"
	"go/types"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
)

// TestJSONFieldsHaveTags keeps formats apart from names in Go. Without a tag, a field's key is its
// name, so a rename would compile, and change what is stored or printed.
func TestJSONFieldsHaveTags(t *testing.T) {
	t.Parallel()
	source := readTypedSource(t, root+"views/command") // all but the lab, which stores nothing

	for _, field := range findUntaggedFields(source) {
		t.Errorf("%s: %s reaches JSON without a key in its tag", source.fset.Position(field.Pos()), field.Name())
	}
}

func TestUntaggedFieldsAreFoundOnEveryWayToJSON(t *testing.T) {
	t.Parallel()
	var got []string
	for _, field := range findUntaggedFields(readTypedSource(t, "./testdata/tags")) {
		got = append(got, field.Name())
	}
	slices.Sort(got)

	want := []string{
		"BesideATag", "Decoded", "Direct", "Embedded", "InField", "InGenericType", "InMap", "Nested",
		"OnlyOptions", "Returned", "ThroughAny", "ThroughGeneric", "ThroughInterface",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

// jsonTrace follows values backwards from encoding/json. A value's type is often hidden behind an
// interface or a type parameter, so the trace asks what was ever put there.
type jsonTrace struct {
	*typedSource

	// The keys are variables, fields, parameters, or functions for their results; see holderOf.
	values        map[any][]ast.Expr
	typeArguments map[*types.TypeName][]types.Type
	methods       map[string][]*types.Func

	seen     map[any]bool
	untagged []*types.Var
}

// findUntaggedFields returns the fields without a key in the types that reach JSON.
func findUntaggedFields(source *typedSource) []*types.Var {
	trace := &jsonTrace{
		typedSource:   source,
		values:        map[any][]ast.Expr{},
		typeArguments: map[*types.TypeName][]types.Type{},
		methods:       map[string][]*types.Func{},
		seen:          map[any]bool{},
	}
	trace.indexTypeArguments()
	trace.indexMethods()
	for _, file := range source.files {
		ast.PreorderStack(file, nil, trace.index)
	}

	for _, file := range source.files {
		for n := range ast.Preorder(file) {
			if call, ok := n.(*ast.CallExpr); ok {
				trace.startAt(call)
			}
		}
	}
	return trace.untagged
}

// startAt follows what a call encodes. It also follows what is decoded above the backends, since that
// is our own records, often read in part. Backends mostly decode the formats of other systems.
func (x *jsonTrace) startAt(call *ast.CallExpr) {
	called := x.objectOf(call.Fun)
	if called == nil || called.Pkg() == nil || called.Pkg().Path() != "encoding/json" {
		return
	}

	decodes := called.Name() == "Unmarshal" || called.Name() == "Decode"
	if decodes && strings.Contains(filepath.ToSlash(x.fset.Position(call.Pos()).Filename), "/backends/") {
		return
	}
	for _, argument := range call.Args {
		x.followValue(argument)
	}
}

func (x *jsonTrace) indexTypeArguments() {
	for name, instance := range x.info.Instances {
		generic := x.info.Uses[name].Type().(interface{ TypeParams() *types.TypeParamList })
		for i := range generic.TypeParams().Len() {
			parameter := generic.TypeParams().At(i).Obj()
			x.typeArguments[parameter] = append(x.typeArguments[parameter], instance.TypeArgs.At(i))
		}
	}
}

func (x *jsonTrace) indexMethods() {
	for _, object := range x.info.Defs {
		method, isFunction := object.(*types.Func)
		if !isFunction || method.Signature().Recv() == nil {
			continue
		}
		x.methods[method.Name()] = append(x.methods[method.Name()], method)

		// A generic type's method declares the type's parameters again.
		for i := range method.Signature().RecvTypeParams().Len() {
			receiver := withoutPointer(method.Signature().Recv().Type()).(*types.Named)
			own := method.Signature().RecvTypeParams().At(i).Obj()
			x.typeArguments[own] = []types.Type{receiver.Origin().TypeParams().At(i)}
		}
	}
}

// index notes where a statement or expression puts values.
func (x *jsonTrace) index(n ast.Node, parents []ast.Node) bool {
	switch n := n.(type) {
	case *ast.AssignStmt:
		for i, left := range n.Lhs {
			x.put(holderOf(x.objectOf(left)), n.Rhs[min(i, len(n.Rhs)-1)])
		}
	case *ast.ValueSpec:
		for i := range min(len(n.Names), len(n.Values)) {
			x.put(holderOf(x.objectOf(n.Names[i])), n.Values[i])
		}
	case *ast.RangeStmt:
		x.put(holderOf(x.objectOf(n.Value)), n.X)
	case *ast.CompositeLit:
		x.indexFields(n)
	case *ast.CallExpr:
		x.indexArguments(n)
	case *ast.ReturnStmt:
		x.put(x.findFunction(parents), n.Results...)
	}
	return true
}

func (x *jsonTrace) put(holder any, values ...ast.Expr) {
	if holder != nil {
		x.values[holder] = append(x.values[holder], values...)
	}
}

func (x *jsonTrace) indexFields(literal *ast.CompositeLit) {
	fields, isStruct := x.info.TypeOf(literal).Underlying().(*types.Struct)
	if !isStruct {
		return
	}

	for i, element := range literal.Elts {
		if named, ok := element.(*ast.KeyValueExpr); ok {
			x.put(holderOf(x.objectOf(named.Key)), named.Value)
		} else {
			x.put(holderOf(fields.Field(i)), element)
		}
	}
}

func (x *jsonTrace) indexArguments(call *ast.CallExpr) {
	for _, called := range x.findCallees(call) {
		parameters := called.Signature().Params()
		for i, argument := range call.Args {
			x.put(parameters.At(min(i, parameters.Len()-1)), argument) // the last may take several
		}
	}
}

// findCallees returns the function that is called by name. For an interface's method, those are
// all that implement it.
func (x *jsonTrace) findCallees(call *ast.CallExpr) (callees []*types.Func) {
	called, isDeclared := x.objectOf(call.Fun).(*types.Func)
	if !isDeclared {
		return nil
	}

	receiver := called.Signature().Recv()
	if receiver == nil || !types.IsInterface(receiver.Type()) {
		return []*types.Func{called.Origin()}
	}

	for _, method := range x.methods[called.Name()] {
		if types.Identical(method.Signature(), called.Signature()) {
			callees = append(callees, method)
		}
	}
	return callees
}

// findFunction returns the holder for the results of the innermost function.
func (x *jsonTrace) findFunction(parents []ast.Node) any {
	for _, parent := range slices.Backward(parents) {
		switch function := parent.(type) {
		case *ast.FuncLit:
			return function
		case *ast.FuncDecl:
			return holderOf(x.objectOf(function.Name))
		}
	}
	return nil
}

// holderOf returns an object's key in jsonTrace.values, which is the same for all instances of a generic.
func holderOf(object types.Object) any {
	switch object := object.(type) {
	case *types.Var:
		return object.Origin()
	case *types.Func:
		return object.Origin()
	}
	return nil
}

func (x *jsonTrace) isNew(key any) bool {
	wasSeen := x.seen[key]
	x.seen[key] = true
	return !wasSeen
}

func (x *jsonTrace) followValue(e ast.Expr) {
	x.followType(x.info.TypeOf(e))
	if !hidesType(x.info.TypeOf(e)) {
		return
	}

	switch e := ast.Unparen(e).(type) {
	case *ast.UnaryExpr:
		x.followValue(e.X)
	case *ast.FuncLit:
		x.followHolder(e)
	case *ast.CompositeLit:
		for _, element := range e.Elts {
			if pair, ok := element.(*ast.KeyValueExpr); ok {
				element = pair.Value
			}
			x.followValue(element)
		}
	case *ast.CallExpr:
		x.followHolder(holderOf(x.objectOf(e.Fun)))
		for _, called := range x.findCallees(e) {
			x.followHolder(called)
		}
		x.followPassedOn(e)
	default:
		x.followHolder(holderOf(x.objectOf(e)))
	}
}

// followPassedOn follows the arguments that a call may return: those of append or a conversion, and
// those that are hidden already, as in redact.Fields(v).
func (x *jsonTrace) followPassedOn(call *ast.CallExpr) {
	called := x.info.Types[call.Fun]
	for _, argument := range call.Args {
		if called.IsBuiltin() || called.IsType() || hidesType(x.info.TypeOf(argument)) {
			x.followValue(argument)
		}
	}
}

// hidesType reports whether t is the empty interface, or holds or returns such values.
func hidesType(t types.Type) bool {
	if t == nil {
		return false
	}

	switch t := t.Underlying().(type) {
	case *types.Interface:
		return t.Empty()
	case *types.Signature:
		return hidesType(t.Results())
	case *types.Tuple:
		return t.Len() > 0 && hidesType(t.At(0).Type())
	case interface{ Elem() types.Type }:
		return hidesType(t.Elem())
	}
	return false
}

func (x *jsonTrace) followHolder(holder any) {
	if holder == nil || !x.isNew(holder) {
		return
	}
	for _, value := range x.values[holder] {
		x.followValue(value)
	}
}

func (x *jsonTrace) followType(t types.Type) {
	if t == nil || !x.isNew(t) {
		return
	}

	switch t := types.Unalias(t).(type) {
	case *types.TypeParam:
		for _, argument := range x.typeArguments[t.Obj()] {
			x.followType(argument)
		}
	case *types.Named:
		x.followType(t.Underlying())
	case *types.Struct:
		for i := range t.NumFields() {
			x.followField(t.Field(i), reflect.StructTag(t.Tag(i)).Get("json"))
		}
	case *types.Tuple:
		if t.Len() > 0 {
			x.followType(t.At(0).Type())
		}
	case interface{ Elem() types.Type }:
		x.followType(t.Elem())
	}
}

func (x *jsonTrace) followField(field *types.Var, tag string) {
	_, isStruct := withoutPointer(field.Type()).Underlying().(*types.Struct)
	isInlined := field.Embedded() && isStruct
	isEncoded := tag != "-" && (field.Exported() || isInlined)
	if !isEncoded || x.packages[field.Pkg().Path()] == nil { // a library's fields are not ours to rename
		return
	}

	key, _, _ := strings.Cut(tag, ",")
	if key == "" && !isInlined && x.isNew(field.Pos()) {
		x.untagged = append(x.untagged, field)
	}

	x.followType(field.Type())
	if hidesType(field.Type()) {
		x.followHolder(holderOf(field))
	}
}

func withoutPointer(t types.Type) types.Type {
	if pointer, ok := t.(*types.Pointer); ok {
		return pointer.Elem()
	}
	return t
}
