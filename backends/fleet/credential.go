package fleet

// Credential is a user name and a reference to a secret. The secret itself is read on demand
// and never stored in the fleet.
type Credential struct {
	Name     string
	Username string
	Password Secret
	Where    Position
}

// Secret is the source of a secret. Exactly one field is set.
type Secret struct {
	Env     string
	File    string
	Command []string
}
