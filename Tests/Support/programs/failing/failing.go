// Fails in the way that its argument names. A comment marks the line that the supervisor has to point to.
package main

import (
	"os"
	"strings"
)

func main() {
	var balance *int
	switch os.Args[1] {
	case "panic":
		panic("no such account") // panic
	case "nil":
		println(*balance) // nil
	case "file":
		_, err := os.Open("chain.json")
		panic(err) // file
	case "library":
		println(strings.Repeat("0", -1)) // library
	case "deadlock":
		<-make(chan int) // deadlock
	case "thread":
		go func() {
			println(os.Args[7]) // thread
		}()
		select {}
	}
}
