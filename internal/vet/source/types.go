package source

import (
	"go/types"
	"strings"
)

// FullName names a package-level object, as in "entity.Turn" or "sheaf.App".
func FullName(object types.Object) string {
	if object == nil || object.Pkg() == nil {
		return ""
	}
	path := object.Pkg().Path()
	if path == Library {
		path = "sheaf"
	}
	return strings.TrimPrefix(path, Library+"/") + "." + object.Name()
}

// Named returns the declared type that a type is or points to, or nil.
func Named(t types.Type) *types.Named {
	if pointer, ok := types.Unalias(t).(*types.Pointer); ok {
		t = pointer.Elem()
	}
	named, _ := types.Unalias(t).(*types.Named)
	return named
}

// TypeName returns the full name of [Named], without type arguments.
func TypeName(t types.Type) string {
	if named := Named(t); named != nil {
		return FullName(named.Obj())
	}
	return ""
}

// Short names a type in a message: without its package, and without a star.
func Short(t types.Type) string {
	text := types.TypeString(t, func(*types.Package) string { return "" })
	return strings.TrimPrefix(text, "*")
}

// IsTurn reports whether a type is *entity.Turn.
func IsTurn(t types.Type) bool { return TypeName(t) == "entity.Turn" }

// IsError reports whether a type is the interface error.
func IsError(t types.Type) bool {
	return t != nil && types.Identical(t, types.Universe.Lookup("error").Type())
}

// Method returns an exported method of a type or of its pointer, or nil.
func Method(t types.Type, name string) *types.Func {
	if t == nil {
		return nil
	}
	found, _, _ := types.LookupFieldOrMethod(t, true, nil, name)
	method, _ := found.(*types.Func)
	return method
}

// StateOf returns the type of the state that a method such as Apply takes, or nil.
func StateOf(method *types.Func) types.Type {
	if method == nil || method.Signature().Params().Len() < 2 {
		return nil
	}
	return method.Signature().Params().At(1).Type()
}
