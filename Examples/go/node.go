// A node of a gossip network: it links itself with every other node and passes each new transaction on.
// Messages are JSON over WebSocket: {"type":"HANDSHAKE","data":[addresses]} and {"type":"TRANSACTION","data":{…}}.
package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"os"
	"strings"
	"sync"
	"time"
)

const redialAfter = 500 * time.Millisecond

type message struct {
	Type string          `json:"type"`
	Data json.RawMessage `json:"data"`
}

var (
	ownAddress = "ws://" + ownHost() + ":" + os.Getenv("PORT")

	mutex   sync.Mutex             // for whoever uses these:
	links   = map[string]*socket{} // address → the connection that we dialled; nil while there is none
	callers = map[*socket]string{} // a connection that another node dialled → the address of that node
	known   = map[string]bool{}    // the text of each transaction
	pool    []json.RawMessage      // all transactions
)

func main() {
	must(0, json.Unmarshal(must(os.ReadFile("transactions.json")), &pool))
	for _, data := range pool {
		known[compact(data)] = true
	}
	var peers []string
	must(0, json.Unmarshal(must(os.ReadFile("known-peers.json")), &peers))
	listener := must(net.Listen("tcp", "localhost:"+os.Getenv("PORT")))
	for _, address := range peers {
		dial(address)
	}
	panic(http.Serve(listener, http.HandlerFunc(accept)))
}

func ownHost() string {
	// With `hosts: separate`, HOST is our address. Otherwise a shell may have put the name of the machine there.
	if host := os.Getenv("HOST"); strings.HasPrefix(host, "127.") {
		return host
	}
	return "localhost"
}

func must[Value any](value Value, err error) Value {
	if err != nil {
		panic(err)
	}
	return value
}

// compact returns JSON without white space, so that equal transactions have equal texts.
func compact(data json.RawMessage) string {
	var text bytes.Buffer
	must(0, json.Compact(&text, data))
	return text.String()
}

// dial links us with the node at an address, unless it is us or we dial it already.
func dial(address string) {
	mutex.Lock()
	defer mutex.Unlock()
	if _, isDialled := links[address]; !isDialled && address != ownAddress {
		links[address] = nil
		go keepLinked(address)
	}
}

// keepLinked keeps a link to a node.
func keepLinked(address string) {
	for ; ; time.Sleep(redialAfter) {
		link, err := dialSocket(address)
		if err != nil {
			fmt.Println("no link:", err)
			continue
		}
		fmt.Println("linked with", address)
		mutex.Lock()
		links[address] = link
		addresses := []string{}
		for other, open := range links {
			if open != nil {
				addresses = append(addresses, other)
			}
		}
		send(link, "HANDSHAKE", append(addresses, ownAddress))
		stored := pool
		mutex.Unlock()
		sendAll(link, stored) // the other may have missed some
		listen(link)
		mutex.Lock()
		links[address] = nil
		mutex.Unlock()
	}
}

func send(link *socket, kind string, data any) {
	link.send(text, must(json.Marshal(message{kind, must(json.Marshal(data))}))) // if it fails, receive fails too
}

func sendAll(link *socket, transactions []json.RawMessage) {
	for _, data := range transactions {
		send(link, "TRANSACTION", data)
	}
}

func accept(response http.ResponseWriter, request *http.Request) {
	link, err := acceptSocket(response, request)
	if err != nil {
		return
	}
	listen(link)
	mutex.Lock()
	defer mutex.Unlock()
	delete(callers, link)
}

// welcome remembers who has dialled us. That link is our only way to a node that we cannot dial, such as one behind a NAT.
func welcome(link *socket, address string) {
	mutex.Lock()
	defer mutex.Unlock()
	if callers[link] == "" && links[address] == nil {
		go sendAll(link, pool)
	}
	callers[link] = address
}

// listen reads what the node or client at the other end sends.
func listen(link *socket) {
	defer link.connection.Close()
	for {
		line, err := link.receive()
		if err != nil {
			return
		}
		var news message
		var addresses []string
		if err := json.Unmarshal(line, &news); err != nil {
			fmt.Println("ignored a message:", err)
		} else if news.Type == "TRANSACTION" && len(news.Data) > 0 {
			store(news.Data)
		} else if news.Type == "HANDSHAKE" && json.Unmarshal(news.Data, &addresses) == nil {
			for _, address := range addresses {
				dial(address)
			}
			if !link.isClient && len(addresses) > 0 {
				welcome(link, addresses[len(addresses)-1])
			}
		}
	}
}

// store saves a transaction and passes it on, unless we have it already.
func store(data json.RawMessage) {
	mutex.Lock()
	defer mutex.Unlock()
	if known[compact(data)] {
		return
	}
	known[compact(data)] = true
	pool = append(pool, data)
	must(0, os.WriteFile("transactions.new", must(json.Marshal(pool)), 0o644))
	must(0, os.Rename("transactions.new", "transactions.json")) // in one step: nobody reads half of it
	for _, link := range links {
		if link != nil {
			go send(link, "TRANSACTION", data) // in the background: a slow link must not hold up the others
		}
	}
	for link, address := range callers {
		if links[address] == nil {
			go send(link, "TRANSACTION", data)
		}
	}
}
