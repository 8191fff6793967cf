// etcd-load SERVERS ROW CONNECTIONS OUTSTANDING SECONDS KEYS loads etcd as paddock-bench loads a store, and prints the same
// figures as JSON. The rows are put, get, which is linearizable, and fan-out, in which each connection watches one key.
package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"log"
	"math/rand"
	"os"
	"sort"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"
)

const (
	warmUp       = time.Second
	fanOutRounds = 5
)

var (
	servers []string
	value   = bytes.Repeat([]byte("v"), 100)
)

func keyOf(number int) []byte { return field(1, []byte(fmt.Sprintf("/bench/n%010d", number))) }

func putOf(number int) []byte { return append(keyOf(number), field(2, value)...) }

func put(c *connection, number int) {
	c.call("KV/Put", putOf(number), flagEnd)
	if _, data := c.receive(); data == nil {
		log.Fatal("etcd has refused a put")
	}
	c.receive()
}

func cpuSeconds() float64 {
	var usage syscall.Rusage
	must(syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return float64(usage.Utime.Nano()+usage.Stime.Nano()) / 1e9
}

// keepBusy returns the times of the calls that ended between `from` and `until`.
func keepBusy(c *connection, method string, messages [][]byte, outstanding int, from, until time.Time) (took []time.Duration) {
	begun := map[uint32]time.Time{}
	answered := map[uint32]bool{}
	for now := time.Now(); now.Before(until); now = time.Now() {
		for len(begun) < outstanding {
			begun[c.call(method, messages[rand.Intn(len(messages))], flagEnd)] = now
		}
		stream, data := c.receive()
		if data != nil {
			answered[stream] = method == "KV/Put" || bytes.Contains(data, value)
			continue
		}
		if !answered[stream] {
			log.Fatalf("etcd has refused a call of %s, or has not sent the value", method)
		}
		if now = time.Now(); now.After(from) && now.Before(until) {
			took = append(took, now.Sub(begun[stream]))
		}
		delete(begun, stream)
		delete(answered, stream)
	}
	return took
}

func percentileMs(all []time.Duration, percent int) float64 {
	sort.Slice(all, func(a, b int) bool { return all[a] < all[b] })
	return all[len(all)*percent/100].Seconds() * 1000
}

func load(row string, connections, outstanding int, window time.Duration, keys int) map[string]float64 {
	method, messageOf := "KV/Put", putOf
	if row == "get" {
		method, messageOf = "KV/Range", keyOf
	}
	messages, filler := make([][]byte, keys), dial(servers[0])
	for number := range messages {
		if messages[number] = messageOf(number); row == "get" {
			put(filler, number)
		}
	}
	from := time.Now().Add(warmUp)
	results := make(chan []time.Duration)
	for i := 0; i < connections; i++ {
		go func(c *connection) { results <- keepBusy(c, method, messages, outstanding, from, from.Add(window)) }(
			dial(servers[i%len(servers)]))
	}
	time.Sleep(time.Until(from))
	cpu := cpuSeconds()
	var all []time.Duration
	for i := 0; i < connections; i++ {
		all = append(all, <-results...)
	}
	return map[string]float64{"generator_cpu_percent": 100 * (cpuSeconds() - cpu) / window.Seconds(),
		"ops_per_s": float64(len(all)) / window.Seconds(), "p50_ms": percentileMs(all, 50), "p99_ms": percentileMs(all, 99)}
}

func fanOut(connections int) map[string]float64 {
	var told sync.WaitGroup
	for i := 0; i < connections; i++ {
		c := dial(servers[i%len(servers)])
		c.call("Watch/Watch", field(1, keyOf(0)), 0)
		if _, created := c.receive(); created == nil {
			log.Fatal("etcd has refused a watch")
		}
		go func() {
			for {
				if _, data := c.receive(); bytes.Contains(data, value) {
					told.Done()
				}
			}
		}()
	}
	var last []time.Duration
	var cpu, busy float64
	for writer := dial(servers[0]); len(last) < fanOutRounds; time.Sleep(200 * time.Millisecond) {
		told.Add(connections)
		begun, before := time.Now(), cpuSeconds()
		put(writer, 0)
		told.Wait()
		last = append(last, time.Since(begun))
		cpu, busy = cpu+cpuSeconds()-before, busy+time.Since(begun).Seconds()
	}
	return map[string]float64{"last_p50_ms": percentileMs(last, 50), "generator_cpu_percent": 100 * cpu / busy}
}

func main() {
	var numbers [4]int
	for i := range numbers {
		var err error
		numbers[i], err = strconv.Atoi(os.Args[3+i])
		must(err)
	}
	servers = strings.Split(os.Args[1], ",")
	if row := os.Args[2]; row == "fan-out" {
		must(json.NewEncoder(os.Stdout).Encode(fanOut(numbers[0])))
	} else {
		must(json.NewEncoder(os.Stdout).Encode(load(row, numbers[0], numbers[1], time.Duration(numbers[2])*time.Second, numbers[3])))
	}
}
