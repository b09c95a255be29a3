package fleet

// ColourNames lists what "colours:" can set.
var ColourNames = []string{"good", "warning", "critical", "unknown", "busy", "dim", "title", "key", "border", "selected", "header", "blue", "green"}

func coloursShape() *shape {
	const colour = `(#[0-9A-Fa-f]{6}|25[0-5]|2[0-4][0-9]|1?[0-9]?[0-9])`
	syntax := written(`^`+colour+`(/`+colour+`)?$`, `a colour from 0 to 255 or "#rrggbb", with a background after /`)

	all := &shape{kind: kindObject, empty: true, doc: `Colours of the console: 0 to 255 or "#rrggbb", with a background after /.`}
	for _, name := range ColourNames {
		all.fields = append(all.fields, field{name: name, shape: &shape{kind: kindText, syntax: syntax, doc: "A colour."}})
	}
	return all
}

func (d *decoder) consoleColours(v *value) {
	if v == nil {
		return
	}
	d.fleet.Colours = map[string]string{}
	for _, name := range ColourNames {
		if colour := v.str(name); colour != "" {
			d.fleet.Colours[name] = colour
		}
	}
}
