package main

import (
	"bufio"
	"crypto/sha1"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"time"
)

// What this program needs of WebSocket (RFC 6455), since Go's standard library has none. In a program of your own you would
// rather take a module, such as github.com/coder/websocket.

const (
	text, closing, ping, pong = 1, 8, 9, 10
	longestMessage            = 16 << 20
)

type socket struct {
	connection net.Conn
	reader     *bufio.Reader
	isClient   bool // clients mask what they send
	writing    sync.Mutex
}

// dialSocket opens a connection to an address such as ws://localhost:4001.
func dialSocket(address string) (*socket, error) {
	host := strings.TrimPrefix(address, "ws://")
	connection, err := net.DialTimeout("tcp", host, 2*time.Second)
	if err != nil {
		return nil, err
	}
	connection.SetDeadline(time.Now().Add(2 * time.Second))
	key := base64.StdEncoding.EncodeToString([]byte("sixteen byte key"))
	fmt.Fprintf(connection, "GET / HTTP/1.1\r\nHost: %s\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"+
		"Sec-WebSocket-Key: %s\r\nSec-WebSocket-Version: 13\r\n\r\n", host, key)
	reader := bufio.NewReader(connection)
	response, err := http.ReadResponse(reader, nil)
	if err == nil && response.Header.Get("Sec-WebSocket-Accept") != acceptKey(key) {
		err = errors.New("not a WebSocket server: " + response.Status)
	}
	if err != nil {
		connection.Close()
		return nil, err
	}
	connection.SetDeadline(time.Time{})
	return &socket{connection: connection, reader: reader, isClient: true}, nil
}

// acceptSocket answers a request that opens a connection.
func acceptSocket(response http.ResponseWriter, request *http.Request) (*socket, error) {
	key := request.Header.Get("Sec-WebSocket-Key")
	if key == "" {
		http.Error(response, "this server speaks WebSocket", http.StatusUpgradeRequired)
		return nil, errors.New("not a WebSocket client")
	}
	connection, buffer, err := response.(http.Hijacker).Hijack()
	if err != nil {
		return nil, err
	}
	fmt.Fprintf(connection, "HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"+
		"Sec-WebSocket-Accept: %s\r\n\r\n", acceptKey(key))
	return &socket{connection: connection, reader: buffer.Reader}, nil
}

func acceptKey(key string) string {
	hash := sha1.Sum([]byte(key + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11"))
	return base64.StdEncoding.EncodeToString(hash[:])
}

// receive returns the next message, and answers pings on the way.
func (s *socket) receive() ([]byte, error) {
	var message []byte
	for {
		isLast, kind, payload, err := s.readFrame(longestMessage - len(message))
		switch {
		case err != nil:
			return nil, err
		case kind == closing:
			s.send(closing, payload)
			return nil, io.EOF
		case kind == ping:
			s.send(pong, payload)
		case kind != pong:
			message = append(message, payload...)
			if isLast {
				return message, nil
			}
		}
	}
}

func (s *socket) readFrame(limit int) (isLast bool, kind byte, payload []byte, err error) {
	var head [14]byte // two bytes, up to eight for the length, four for the mask
	if _, err = io.ReadFull(s.reader, head[:2]); err != nil {
		return
	}
	length, size := uint64(head[1]&0x7F), 0
	if length >= 126 {
		size = map[uint64]int{126: 2, 127: 8}[length]
		if _, err = io.ReadFull(s.reader, head[10-size:10]); err != nil {
			return
		}
		clear := head[2 : 10-size]
		for index := range clear {
			clear[index] = 0
		}
		length = binary.BigEndian.Uint64(head[2:10])
	}
	if length > uint64(limit) {
		return false, 0, nil, errors.New("the message is too long")
	}
	mask := head[10:14]
	if head[1]&0x80 != 0 {
		if _, err = io.ReadFull(s.reader, mask); err != nil {
			return
		}
	}
	payload = make([]byte, length)
	_, err = io.ReadFull(s.reader, payload)
	for index := range payload {
		payload[index] ^= mask[index%4]
	}
	return head[0]&0x80 != 0, head[0] & 0x0F, payload, err
}

// send writes a whole message in one frame.
func (s *socket) send(kind byte, payload []byte) error {
	frame := []byte{0x80 | kind}
	mask := byte(0)
	if s.isClient {
		mask = 0x80
	}
	switch length := len(payload); {
	case length < 126:
		frame = append(frame, mask|byte(length))
	case length < 1<<16:
		frame = append(frame, mask|126, 0, 0)
		binary.BigEndian.PutUint16(frame[2:], uint16(length))
	default:
		frame = append(frame, mask|127, 0, 0, 0, 0, 0, 0, 0, 0)
		binary.BigEndian.PutUint64(frame[2:], uint64(length))
	}
	if s.isClient {
		frame = append(frame, 0, 0, 0, 0) // a mask of zeros changes nothing
	}
	s.writing.Lock()
	defer s.writing.Unlock()
	s.connection.SetWriteDeadline(time.Now().Add(10 * time.Second))
	_, err := s.connection.Write(append(frame, payload...))
	return err
}
