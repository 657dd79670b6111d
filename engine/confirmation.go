package engine

// Confirmation returns the result confirmation of a question that the operator has answered with this text. A type that
// must not run without a typed confirmation takes that result as an argument, and compares it in its Guard.
func Confirmation(typed string) string { return "the operator has typed: " + typed }
