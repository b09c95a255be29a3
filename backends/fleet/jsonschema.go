package fleet

import (
	"encoding/json"
	"fmt"
)

// Schema returns the JSON Schema (draft 2020-12) of the configuration file, for editors. It
// accepts every file that Parse accepts. Only Parse checks references, ranges and addresses,
// which span several places in the file.
func Schema() []byte {
	s := root.jsonSchema()
	s["$schema"] = "https://json-schema.org/draft/2020-12/schema"
	s["title"] = "ringside.yaml"
	watched := []string{"hosts", "hosts_from", "include", "engines", "clusters", "registries"}
	for _, x := range sections {
		watched = append(watched, x.name)
	}
	var some []any
	for _, name := range watched { // an empty fleet is invalid
		some = append(some, map[string]any{"required": []string{name}})
	}
	s["anyOf"] = some
	s["patternProperties"] = map[string]any{sharedKeys: map[string]any{"description": "Values for aliases and merge keys."}}
	out, err := json.MarshalIndent(s, "", "  ")
	if err != nil {
		panic(fmt.Sprintf("fleet: schema: %v", err)) // maps of plain values always marshal
	}
	return append(out, '\n')
}

var jsonTypes = map[kind]string{kindObject: "object", kindDict: "object", kindList: "array", kindText: "string",
	kindNumber: "integer", kindBool: "boolean"}

func (s *shape) jsonSchema() map[string]any {
	out := map[string]any{"description": s.doc}
	if t := jsonTypes[s.kind]; s.empty && t != "" {
		out["type"] = []string{t, "null"}
	} else if t != "" {
		out["type"] = t
	}
	switch s.kind {
	case kindObject:
		if s.short != "" {
			object := map[string]any{"type": "object"}
			s.jsonObject(object)
			delete(out, "type")
			out["oneOf"] = []any{s.field(s.short).jsonSchema(), object}
			break
		}
		s.jsonObject(out)
	case kindDict:
		out["additionalProperties"] = s.of.jsonSchema()
		out["propertyNames"] = map[string]any{"pattern": s.names.re.String()}
	case kindList:
		one := s.of.jsonSchema()
		out["anyOf"] = []any{map[string]any{"type": out["type"], "items": one}, one}
		delete(out, "type")
	case kindBool:
		out["type"], out["pattern"] = []string{"boolean", "string"}, truthPattern
	case kindNumber:
		if s.only != nil {
			out["enum"] = s.only
			break
		}
		out["minimum"], out["maximum"] = s.min, s.max
		if s.ranges {
			out["type"], out["pattern"] = []string{"integer", "string"}, rangeSyntax.re.String()
		}
	case kindText:
		s.jsonText(out)
	case kindMany:
		one := s.of.jsonSchema()
		out["oneOf"] = []any{one, map[string]any{"type": "array", "items": one, "minItems": s.min}}
	case kindTexts:
		text := map[string]any{}
		s.jsonText(text)
		out["oneOf"] = []any{text, map[string]any{"type": "array", "items": text, "minItems": s.min}}
		if s.empty {
			out["oneOf"] = append(out["oneOf"].([]any), map[string]any{"type": "null"})
		}
	}
	return out
}

func (s *shape) jsonObject(out map[string]any) {
	properties, required := map[string]any{}, []string{}
	var alternative string
	var usual []string // required without the alternative
	for _, f := range s.fields {
		properties[f.name] = f.shape.jsonSchema()
		if f.required && f.shape.neededUnless != "" {
			alternative = f.shape.neededUnless
			usual = append(usual, f.name)
		} else if f.required {
			required = append(required, f.name)
		}
	}
	out["properties"], out["additionalProperties"] = properties, false
	if len(required) > 0 {
		out["required"] = required
	}
	if usual != nil {
		out["anyOf"] = []any{map[string]any{"required": usual}, map[string]any{"required": []string{alternative}}}
	}
	var one []any
	for _, name := range s.one {
		one = append(one, map[string]any{"required": []string{name}})
	}
	if one != nil {
		out["oneOf"] = one
	}
}

func (s *shape) jsonText(out map[string]any) {
	types := []string{"string"}
	if s.enum == nil { // read as typed
		types = append(types, "number", "boolean")
	}
	out["type"] = types
	out["minLength"], out["maxLength"] = 1, s.longest()
	if s.syntax != nil {
		out["pattern"] = s.syntax.re.String()
	}
	if s.enum != nil {
		out["enum"] = s.enum
	}
}
