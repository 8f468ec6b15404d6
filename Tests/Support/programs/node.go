// A node that talks in lines of JSON and logs what happens on its links; README.md describes both.
package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"sync"
	"syscall"
	"time"
)

type message struct {
	Type string          `json:"type"`
	Data json.RawMessage `json:"data"`
}

var (
	mutex    sync.Mutex
	links    = map[string]net.Conn{} // port → the open connection that we dialled
	passedAt time.Time
)

func main() {
	port := os.Getenv("PORT")
	listener, err := net.Listen("tcp", "localhost:"+port)
	if err != nil {
		panic(err)
	}
	text, err := os.ReadFile("known-peers.json")
	if err != nil {
		panic(err)
	}
	var addresses []string
	if err := json.Unmarshal(text, &addresses); err != nil {
		panic(err)
	}
	for _, address := range addresses {
		if peer := address[strings.LastIndex(address, ":")+1:]; peer != port {
			go keepLinked(peer)
		}
	}
	for {
		connection, err := listener.Accept()
		if err != nil {
			panic(err)
		}
		go receive(connection, "")
	}
}

func keepLinked(port string) {
	for ; ; time.Sleep(100 * time.Millisecond) {
		link, err := net.DialTimeout("tcp", "localhost:"+port, time.Second)
		if err != nil {
			fmt.Println("failed", port, errorName(err))
			continue
		}
		send(link, "HELLO", os.Getenv("NAME"))
		mutex.Lock()
		links[port] = link
		mutex.Unlock()
		fmt.Println("linked", port)
		receive(link, port)
		mutex.Lock()
		delete(links, port)
		mutex.Unlock()
		fmt.Println("closed", port)
	}
}

func errorName(err error) string {
	var timeout net.Error
	if errors.Is(err, syscall.ECONNREFUSED) {
		return "ECONNREFUSED"
	}
	if errors.As(err, &timeout) && timeout.Timeout() {
		return "ETIMEDOUT"
	}
	return strings.ReplaceAll(err.Error(), " ", "_")
}

func send(connection net.Conn, kind string, data any) {
	text, err := json.Marshal(map[string]any{"type": kind, "data": data})
	if err != nil {
		panic(err)
	}
	fmt.Fprintf(connection, "%s\n", text) // if it fails, reading fails too
}

func receive(connection net.Conn, port string) {
	defer connection.Close()
	for lines := bufio.NewScanner(connection); lines.Scan(); {
		var received message
		if json.Unmarshal(lines.Bytes(), &received) != nil {
			return
		}
		switch received.Type {
		case "PASS":
			mutex.Lock()
			passedAt = time.Now()
			for _, link := range links {
				fmt.Fprintf(link, "%s\n", received.Data)
			}
			mutex.Unlock()
		case "PING":
			send(connection, "PONG", received.Data)
		case "PONG":
			mutex.Lock()
			fmt.Println("pong", port, time.Since(passedAt).Milliseconds())
			mutex.Unlock()
		default:
			fmt.Println("received", received.Type, string(received.Data))
		}
	}
}
