// Package topicname has Kafka's rules for the name of a topic.
package topicname

// BytesMax is the length of the longest name. It leaves space for a dash and a partition index in a
// directory name of 255 bytes.
const BytesMax = 249

// Valid reports whether name is a legal topic name: letters, digits, dots, dashes and underscores.
func Valid(name string) bool {
	if name == "" || name == "." || name == ".." || len(name) > BytesMax {
		return false
	}
	for i := range len(name) {
		c := name[i]
		if !(c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9' || c == '.' || c == '_' || c == '-') {
			return false
		}
	}
	return true
}
