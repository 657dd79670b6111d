package site

import (
	"os"
	"path/filepath"

	"github.com/etcdplay/etcdplay/hcl/inventory"
)

// mostLinks is how many symbolic links are followed, as in Linux.
const mostLinks = 40

// ResolveInventory returns the name under which an inventory is read. A cluster's file, or the folder
// of these, is read with the main file, which has the rules for all clusters. So a name that hides
// where the file is, such as a link or one from within the folder, is replaced by one that shows it.
func ResolveInventory(given string) string {
	path := given
	for range mostLinks {
		if hasMainFile(path) {
			return path
		}
		dir, name := filepath.Split(path)
		if name == "" || name == "." || name == ".." {
			dir, name = path, ""
		}
		dir, err := RealPath(dir)
		if err != nil {
			break // reading it reports that
		}
		if path = filepath.Join(dir, name); hasMainFile(path) {
			return path
		}
		target, err := os.Readlink(path)
		if err != nil {
			break // it is no link
		}
		if path = target; !filepath.IsAbs(target) {
			path = dir + "/" + target // Join would remove ".." before links are followed
		}
	}
	return given
}

// hasMainFile reports whether path names the folder of an inventory, or a file in it, and the main
// file is beside that folder.
func hasMainFile(path string) bool {
	main, _ := inventory.Paths(path)
	if info, err := os.Stat(path); err != nil || !info.IsDir() {
		main, _ = inventory.MainOf(path)
	}
	info, err := os.Stat(main)
	return err == nil && !info.IsDir()
}

// RealPath returns the absolute path of a folder, without links.
func RealPath(dir string) (string, error) {
	if !filepath.IsAbs(dir) {
		here, err := os.Getwd()
		if err != nil {
			return "", err
		}
		dir = here + "/" + dir
	}
	return filepath.EvalSymlinks(dir)
}

// clusterOfFile returns the cluster whose own file path is; "" if it is a whole inventory.
func clusterOfFile(path string) string {
	if _, cluster := inventory.MainOf(path); hasMainFile(path) {
		return cluster
	}
	return ""
}
