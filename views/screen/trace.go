package screen

// TracePrefix is the subject prefix that makes the Images page open an image's trace.
const TracePrefix = "trace/"

// Trace asks the console to show the trace of an image, by tag, digest or ID.
func Trace(ref string) Go { return Go{Screen: "images", Subject: TracePrefix + ref} }
