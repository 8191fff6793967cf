package main

// This file has a machine's connections and certificates, and what its paddock-node asks a control machine.

import (
	"bufio"
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"log"
	mathrand "math/rand"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

const nodePort = "7443"

var (
	nodeConnect    = 3 * time.Second // includes the TLS handshake
	daemonConnect  = 5 * time.Second
	answerPatience = 15 * time.Second
)

var machineCount atomic.Int64 // as the control machine has last told it

type object = map[string]any

type machine struct {
	number        int
	name, address string
	key           *ecdsa.PrivateKey
	request       string
	hasDaemons    bool
	certificates  sync.Map // *tls.Certificate by kind
	version       int64    // of the trust document's view
	epoch         int64
}

func newMachine(number int) *machine {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must(err)
	request, err := x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{}, key)
	must(err)
	return &machine{number: number, name: fmt.Sprintf("simulated-worker-%05d", number), key: key,
		address: fmt.Sprintf("10.1.%d.%d", number/250, number%250+1),
		request: string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE REQUEST", Bytes: request}))}
}

type connection struct {
	*tls.Conn
	in *bufio.Reader
}

func (m *machine) dial(port, kind string, patience time.Duration) (*connection, error) {
	// The test has started this control machine itself, on a private network.
	config := &tls.Config{InsecureSkipVerify: true}
	if certificate, found := m.certificates.Load(kind); found {
		config.Certificates = []tls.Certificate{*certificate.(*tls.Certificate)}
	}
	dialer := &net.Dialer{Timeout: patience, LocalAddr: &net.TCPAddr{IP: net.ParseIP(m.address)}, KeepAlive: -1}
	conn, err := tls.DialWithDialer(dialer, "tcp", net.JoinHostPort(control, port), config)
	if err != nil {
		return nil, err
	}
	return &connection{conn, bufio.NewReaderSize(conn, 1024)}, nil
}

// begin sends a GET request, or a POST if there is a body, and reads the head of a successful answer.
func (c *connection) begin(target string, body object) (*http.Response, error) {
	method, text := "GET", []byte{}
	if body != nil {
		method = "POST"
		text, _ = json.Marshal(body)
	}
	_ = c.SetDeadline(time.Now().Add(answerPatience))
	fmt.Fprintf(c, "%s %s HTTP/1.1\r\nHost: %s\r\nContent-Type: application/json\r\nContent-Length: %d\r\n\r\n%s",
		method, target, control, len(text), text)
	answer, err := http.ReadResponse(c.in, nil)
	if err == nil && answer.StatusCode >= 300 {
		text, _ = io.ReadAll(answer.Body)
		err = refusal{answer.StatusCode, target + ": " + string(bytes.TrimSpace(text))}
	}
	return answer, err
}

type refusal struct {
	status int
	text   string
}

func (r refusal) Error() string { return fmt.Sprintf("status %d for %s", r.status, r.text) }

func (c *connection) call(target string, body object, out any) error {
	answer, err := c.begin(target, body)
	if err != nil {
		return err
	}
	text, err := io.ReadAll(answer.Body)
	if err != nil || out == nil {
		return err
	}
	return json.Unmarshal(text, out)
}

// retry repeats the attempt until it succeeds. A refusal that waiting cannot cure ends the program.
func retry(isNode bool, attempt func() error) {
	for pause := 200 * time.Millisecond; ; {
		err := attempt()
		if err == nil {
			return
		}
		if r, is := err.(refusal); is && r.status < 500 && r.status != http.StatusNotFound {
			log.Fatal(err)
		}
		count("failures", 1)
		time.Sleep(pause/2 + time.Duration(mathrand.Int63n(int64(pause))))
		most := time.Second
		if isNode {
			most += time.Duration(machineCount.Load()/100) * 300 * time.Millisecond
		}
		if pause *= 2; pause > most {
			pause = most
		}
	}
}

// follow runs a daemon's connection for ever. The counter `name` says how many machines are in sync.
func (m *machine) follow(name string, connected func(inSync func()) error) {
	retry(name == "trust" || name == "members", func() error {
		var once sync.Once
		counted := 0
		err := connected(func() { once.Do(func() { counted = 1; count(name, 1) }) })
		count(name, -counted)
		return err
	})
}

func (m *machine) askNode(target string, body object, out any) {
	retry(true, func() error {
		c, err := m.dial(nodePort, "node", nodeConnect)
		if err != nil {
			return err
		}
		defer c.Close()
		return c.call(target, body, out)
	})
}

func (m *machine) keep(kind, certificate string) {
	block, _ := pem.Decode([]byte(certificate))
	if block == nil {
		log.Fatalf("%s got no certificate of the kind %s", m.name, kind)
	}
	m.certificates.Store(kind, &tls.Certificate{Certificate: [][]byte{block.Bytes}, PrivateKey: m.key})
}

func (m *machine) nodeID() string {
	kept, _ := m.certificates.Load("node")
	certificate, err := x509.ParseCertificate(kept.(*tls.Certificate).Certificate[0])
	if err != nil {
		log.Fatal(err)
	}
	for _, name := range certificate.DNSNames {
		if id, rest, _ := strings.Cut(name, "."); rest == "id.paddock" {
			return id
		}
	}
	return ""
}

func (m *machine) enrol() {
	var answer struct{ Certificate string }
	m.askNode("/v1/enrol", object{"token": token, "name": m.name, "address": m.address, "role": "worker",
		"request": m.request}, &answer)
	m.keep("node", answer.Certificate)
}

func (m *machine) renew(withDaemons bool) {
	var answer struct{ Certificates map[string]string }
	requests := object{"node": m.request}
	if withDaemons {
		requests = object{"agent": m.request, "dns": m.request, "lb": m.request, "net": m.request}
	}
	m.askNode("/v1/certificates", object{"name": m.name, "address": m.address, "role": "worker",
		"requests": requests}, &answer)
	for kind := range requests {
		m.keep(kind, answer.Certificates[kind])
	}
	count("renewals", 1)
}

func (m *machine) followTrust(inSync func()) error {
	c, err := m.dial(nodePort, "node", nodeConnect)
	if err != nil {
		return err
	}
	defer c.Close()
	// The first request on a connection names no version, so that it is answered at once.
	for m.version = -1; err == nil; {
		var view struct{ Version, Epoch int64 }
		if err = c.call(fmt.Sprintf("/v1/trust?version=%d&epoch=%d", m.version, m.epoch), nil, &view); err == nil {
			m.version, m.epoch = view.Version, view.Epoch
			inSync()
		}
	}
	return err
}

func (m *machine) followMembers(inSync func()) error {
	c, err := m.dial(nodePort, "node", daemonConnect)
	if err != nil {
		return err
	}
	defer c.Close()
	for ; err == nil; time.Sleep(10 * time.Second) {
		var answer struct {
			MachineCount int64 `json:"machine_count"`
		}
		if err = c.call("/v1/members?worker="+m.address, nil, &answer); err != nil {
			return err
		}
		machineCount.Store(answer.MachineCount)
		inSync()
	}
	return err
}
