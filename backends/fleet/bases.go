package fleet

// Kinds of targets in an engine's storage.
const (
	KindVolume = "volume" // Scope is the engine
	KindBase   = "base"   // a flawed base image, identified by its name in the configuration
)

// Base is a base image that containers should no longer be built on.
type Base struct {
	Name  string `key:"name" doc:"Name of the flaw, such as its CVE."`
	Image string `key:"image" need:"yes" doc:"The flawed image. Specify it by digest if its tag will move to a fixed image."`
	Why   string `key:"why" use:"free" doc:"What is wrong with it."`
}

// FlawedBases is the section of the configuration file that declares flawed base images.
var FlawedBases = NewSection[Base]("flawed_bases", "Base images with a known flaw. Containers built on one are reported as problems.", `flawed_bases:
  - {name: CVE-2024-6387, image: "debian:12.5", why: remote code execution in sshd}`)
