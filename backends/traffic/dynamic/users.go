package dynamic

import (
	"path"
	"strings"
)

// Traefik's API has no login, and shows each middleware as it is written. So the password hashes of a shipped
// file are kept in private files beside it. Each is named after its content, so that Traefik sees a change.

// UsersPrefix begins the name of such a file.
const UsersPrefix = "users-"

func isUsersFile(name string) bool {
	return strings.HasPrefix(path.Base(name), UsersPrefix) && path.Ext(name) == ""
}

// listLogins returns the settings of the middlewares that ask for a password.
func listLogins(data Object) (logins []Object) {
	defined := child(data, "http", middlewares)
	for name := range defined {
		for _, kind := range []string{"basicAuth", "digestAuth"} {
			if login := child(defined, name, kind); login != nil {
				logins = append(logins, login)
			}
		}
	}
	return logins
}

// moveUsersOut replaces the users in data by files, and returns those. A login can have only one file.
func (s Site) moveUsersOut(data Object) Directory {
	files := Directory{}
	for _, login := range listLogins(data) {
		users := namesIn(field(login, "users"))
		if s.Mount == "" || users == nil || textOf(login, "usersFile") != "" {
			continue
		}

		text := strings.Join(users, "\n") + "\n"
		name := UsersPrefix + shortSum(text)
		files[path.Join(path.Dir(s.File), name)] = text
		setField(login, "users", nil)
		setField(login, "usersFile", path.Join(s.Mount, name))
	}
	return files
}

// moveUsersIn undoes moveUsersOut, for the files that dir has. It reports whether somebody has edited one.
func (s Site) moveUsersIn(data Object, dir Directory) (isEdited bool) {
	for _, login := range listLogins(data) {
		mount, name := path.Split(textOf(login, "usersFile"))
		text, exists := dir[path.Join(path.Dir(s.File), name)]
		if mount != s.Mount+"/" || !isUsersFile(name) || !exists || text == Opaque {
			continue
		}

		var users []string
		for line := range strings.Lines(text) {
			if line = strings.TrimSpace(line); line != "" && !strings.HasPrefix(line, "#") {
				users = append(users, line)
			}
		}
		setField(login, "usersFile", nil)
		setField(login, "users", listOf(append(users, namesIn(field(login, "users"))...)))
		isEdited = isEdited || name != UsersPrefix+shortSum(text)
	}
	return isEdited
}
