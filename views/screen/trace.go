package screen

// TracePrefix starts a subject of the Images page that opens the trace of an image.
const TracePrefix = "trace/"

// Trace asks the console to show the trace of an image, by tag, digest or ID.
func Trace(ref string) Go { return Go{Screen: "images", Subject: TracePrefix + ref} }
