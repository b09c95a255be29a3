package ports

import "syscall"

// probe fails if a server could not listen on the port. It binds without listening: a closed socket
// lives on while a forked child or a poll in the kernel refers to it, and only one that listens would
// keep the port from its owner meanwhile.
func probe(port int) error {
	fd, err := bound(port)
	if err != nil {
		return err
	}
	return syscall.Close(fd)
}

func bound(port int) (fd int, err error) {
	if fd, err = syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0); err != nil {
		return 0, err
	}
	if err = syscall.SetsockoptInt(fd, syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1); err == nil {
		err = syscall.Bind(fd, &syscall.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}, Port: port})
	}
	if err != nil {
		syscall.Close(fd)
	}
	return fd, err
}
