//go:build !faultinject

package etcdunit

func misread(dir string) string { return dir }
