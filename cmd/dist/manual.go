package main

import "io/fs"

// collectManual returns the README and what it links to. Messages name these pages, and an operator may
// need them without a network.
func collectManual(project fs.FS) (files []file, err error) {
	for _, root := range []string{"README.md", "CHANGELOG.md", "docs"} {
		err := fs.WalkDir(project, root, func(name string, e fs.DirEntry, err error) error {
			if err != nil || e.IsDir() {
				return err
			}
			data, err := fs.ReadFile(project, name)
			files = append(files, file{name: name, install: "/usr/share/doc/etcdplay/" + name, mode: 0o644, data: data})
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	return files, nil
}
