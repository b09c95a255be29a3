// Package cloudtest starts a real libvirtd for tests.
package cloudtest
