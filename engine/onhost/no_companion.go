//go:build !companion

package onhost

// hostProgram returns the program that has the verbs: the running one.
func hostProgram() (program, error) { return runningProgram() }

// hostFile returns where this process and its children find that program.
func hostFile() (string, error) { return runningFile() }
