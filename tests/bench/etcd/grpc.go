package main

// This file has just enough of gRPC over HTTP/2 for the benchmark. It needs little CPU time, which etcd shares with it.

import (
	"bufio"
	"encoding/binary"
	"io"
	"log"
	"net"
)

const (
	frameData, frameHeaders, frameReset, frameSettings, framePing, frameGoAway, frameWindow = 0, 1, 3, 4, 6, 7, 8
	flagEnd, flagAck, flagHeadersDone                                                       = 1, 1, 4
	largeWindow                                                                             = 1 << 30
)

type connection struct {
	in         *bufio.Reader
	out        *bufio.Writer
	nextStream uint32
	unreported uint32 // bytes that were received, and not yet given back to the server's window
	method     string // of the first call, whose headers the server has in its table
	payload    []byte
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func dial(address string) *connection {
	conn, err := net.Dial("tcp", address)
	must(err)
	c := &connection{in: bufio.NewReaderSize(conn, 64<<10), out: bufio.NewWriterSize(conn, 16<<10), nextStream: 1}
	_, _ = c.out.WriteString("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n")
	c.write(frameSettings, 0, 0, binary.BigEndian.AppendUint32([]byte{0, 4}, largeWindow))
	c.write(frameWindow, 0, 0, binary.BigEndian.AppendUint32(nil, largeWindow))
	return c
}

func (c *connection) write(kind, flags byte, stream uint32, payload []byte) {
	size := len(payload)
	_, _ = c.out.Write(binary.BigEndian.AppendUint32([]byte{byte(size >> 16), byte(size >> 8), byte(size), kind, flags}, stream))
	_, _ = c.out.Write(payload)
}

// headers returns HPACK. The first call puts its headers into the server's table, and later calls name those entries.
func (c *connection) headers(method string) []byte {
	const post, http, indexed, added = 0x83, 0x86, 0x80, 0x40
	const authority, path, contentType, firstEntry = 1, 4, 31, 62
	if c.method == method {
		return []byte{post, http, indexed | firstEntry + 2, indexed | firstEntry + 1, indexed | firstEntry}
	}
	c.method = method
	block := []byte{post, http}
	for i, value := range []string{"etcd", "/etcdserverpb." + method, "application/grpc"} {
		block = append(append(block, added|[]byte{authority, path, contentType}[i], byte(len(value))), value...)
	}
	return block
}

// call begins a call with one message, and returns its stream. With flagEnd no more messages follow.
func (c *connection) call(method string, message []byte, flags byte) uint32 {
	stream := c.nextStream
	c.nextStream += 2
	c.write(frameHeaders, flagHeadersDone, stream, c.headers(method))
	c.send(stream, message, flags)
	return stream
}

func (c *connection) send(stream uint32, message []byte, flags byte) {
	c.write(frameData, flags, stream, append(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(message))), message...))
}

// receive returns the next data of any stream, borrowed, or nil if a call has ended.
func (c *connection) receive() (stream uint32, data []byte) {
	for {
		if c.in.Buffered() == 0 {
			must(c.out.Flush())
		}
		head, err := c.in.Peek(9)
		must(err)
		size, kind, flags := binary.BigEndian.Uint32(head)>>8, head[3], head[4]
		stream = binary.BigEndian.Uint32(head[5:])
		c.payload = append(c.payload[:0], make([]byte, 9+size)...)
		_, err = io.ReadFull(c.in, c.payload)
		must(err)
		switch data = c.payload[9:]; {
		case kind == frameData && size > 0:
			if c.unreported += size; c.unreported > largeWindow/2 {
				c.write(frameWindow, 0, 0, binary.BigEndian.AppendUint32(nil, c.unreported))
				c.unreported = 0
			}
			return stream, data
		case kind == frameHeaders && flags&flagEnd != 0:
			return stream, nil
		case kind == frameSettings && flags&flagAck == 0:
			c.write(kind, flagAck, 0, nil)
		case kind == framePing && flags&flagAck == 0:
			c.write(kind, flagAck, 0, data)
		case kind == frameGoAway || kind == frameReset:
			log.Fatalf("etcd has ended a stream or the connection: %q", data)
		}
	}
}

// field encodes a protobuf field of bytes.
func field(number byte, value []byte) []byte {
	return append(binary.AppendUvarint([]byte{number<<3 | 2}, uint64(len(value))), value...)
}
