package main

// This file has paddock-net's session with the store. It sends the requests of mirror_new_folder, but keeps no lease.

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"net/netip"
	"strings"
	"time"
)

const (
	storePort   = "2281"
	leasesPath  = "/paddock-net/subnets"
	readsAtOnce = 32
	sessionMs   = 10000

	opCreate, opExists, opGetData, opGetChildren, opPing, opAddWatch = 1, 3, 4, 8, 11, 106
	xidEvent, xidPing                                                = -1, -2
	errNodeExists                                                    = -110
	headerBytes                                                      = 16
)

// frame encodes numbers, booleans and strings as ZooKeeper's protocol does.
func frame(fields ...any) []byte {
	out := make([]byte, 4, 64)
	for _, field := range fields {
		switch value := field.(type) {
		case int:
			out = binary.BigEndian.AppendUint32(out, uint32(value))
		case int64:
			out = binary.BigEndian.AppendUint64(out, uint64(value))
		case bool:
			out = append(out, 0)
		case string:
			out = append(binary.BigEndian.AppendUint32(out, uint32(len(value))), value...)
		}
	}
	binary.BigEndian.PutUint32(out, uint32(len(out)-4))
	return out
}

func numberAt(data []byte, at int) int { return int(int32(binary.BigEndian.Uint32(data[at:]))) }

func stringAt(data []byte, at int) string { return string(data[at+4 : at+4+numberAt(data, at)]) }

type session struct {
	*connection
	changed []string // the paths that events have named
	buffer  []byte
}

func (s *session) readFrame() ([]byte, error) {
	_ = s.SetDeadline(time.Now().Add(sessionMs * time.Millisecond))
	head, err := s.in.Peek(4)
	if err != nil {
		return nil, err
	}
	if size := 4 + numberAt(head, 0); size > cap(s.buffer) || cap(s.buffer) > 4096 {
		s.buffer = make([]byte, size)
	} else {
		s.buffer = s.buffer[:size]
	}
	_, err = io.ReadFull(s.in, s.buffer)
	return s.buffer[4:], err
}

func (s *session) noteEvent(reply []byte) bool {
	if numberAt(reply, 0) == xidEvent {
		s.changed = append(s.changed, stringAt(reply, headerBytes+8))
	}
	return numberAt(reply, 0) == xidEvent
}

// ask sends the requests together, and returns the last reply.
func (s *session) ask(requests ...[]byte) (reply []byte, err error) {
	var all []byte
	for _, request := range requests {
		all = append(all, request...)
	}
	_, err = s.Write(all)
	for left := len(requests); err == nil && left > 0; {
		if reply, err = s.readFrame(); err != nil || s.noteEvent(reply) {
			continue
		}
		if code := numberAt(reply, 12); code != 0 && code != errNodeExists {
			err = refusal{403, fmt.Sprintf("a request to the store, with the code %d", code)}
		}
		left--
	}
	return reply, err
}

func (s *session) readLeases(paths []string) (err error) {
	for len(paths) > 0 && err == nil {
		var requests [][]byte
		for ; len(paths) > 0 && len(requests) < readsAtOnce; paths = paths[1:] {
			requests = append(requests, frame(1, opGetData, paths[0], false))
		}
		if len(paths) == 0 {
			requests = append(requests, frame(1, opExists, leasesPath, false))
		}
		_, err = s.ask(requests...)
	}
	return err
}

// leaseRequest asks for the subnet with the machine's number. If a real machine has it, the simulated one has none.
func (m *machine) leaseRequest() []byte {
	var first [4]byte
	size := 1 << (32 - subnetBits)
	binary.BigEndian.PutUint32(first[:], uint32(numberAt(overlay.Addr().AsSlice(), 0)+m.number*size))
	subnet := netip.PrefixFrom(netip.AddrFrom4(first), subnetBits)
	lease, _ := json.Marshal(object{"subnet": subnet, "range": overlay, "port": 4789, "node": m.name,
		"node_id": m.nodeID(), "address": m.address, "mtu": 1450})
	return frame(1, opCreate, leasesPath+"/"+subnet.Addr().String(), string(lease), 1, 31, "world", "anyone", 0)
}

func (m *machine) followLeases(inSync func()) error {
	c, err := m.dial(storePort, "net", daemonConnect)
	if err != nil {
		return err
	}
	defer c.Close()
	s := session{connection: c}
	_, _ = s.Write(frame(0, int64(0), sessionMs, int64(0), strings.Repeat("\x00", 16), false))
	reply, err := s.readFrame()
	if err == nil {
		reply, err = s.ask(frame(1, opAddWatch, leasesPath, 1), frame(1, opGetChildren, leasesPath, false))
	}
	if err != nil {
		return err
	}
	var paths []string
	for at := headerBytes + 4; at < len(reply); at += 4 + numberAt(reply, at) {
		paths = append(paths, leasesPath+"/"+stringAt(reply, at))
	}
	if err = s.readLeases(paths); err == nil {
		_, err = s.ask(m.leaseRequest())
	}
	for err == nil {
		if paths, s.changed = s.changed, nil; len(paths) > 0 {
			err = s.readLeases(paths)
			count("lease events", len(paths))
			continue
		}
		inSync()
		_ = s.SetDeadline(time.Now().Add(sessionMs / 3 * time.Millisecond))
		if _, idle := s.in.Peek(1); idle != nil {
			_ = s.SetDeadline(time.Now().Add(sessionMs * time.Millisecond))
			_, err = s.ask(frame(xidPing, opPing))
		} else if reply, err = s.readFrame(); err == nil {
			s.noteEvent(reply)
		}
	}
	return err
}
