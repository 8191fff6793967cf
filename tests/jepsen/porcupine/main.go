// Command registers asks Porcupine whether the history of the workload "register" is linearizable. It shares no code
// with paddock-check, and ignores the zxids on which that checker relies.
//
//	paddock-check --lines RUN/history-* | registers
//
// It prints the verdict (Ok, Illegal, or Unknown after a timeout) and its counts as JSON.
package main

import (
	"encoding/json"
	"io"
	"log"
	"math"
	"os"
	"strings"
	"time"

	"github.com/anishathalye/porcupine"
)

const (
	anyVersion = -1
	badVersion = -103
	never      = math.MaxInt64
)

// An event is a line of jepsen/history-format.md.
type event struct {
	Kind, Op, Path, Data              string
	Time, Process, Call, Version, Err int64
	Stat                              [5]int64 // ends with the version
}

// A step is one operation on one register.
type step struct {
	kind           string // "set", "refused", "unanswered", "read" or "end"
	value          string
	wants, version int64 // the condition of a set, and the version in the answer
}

type register struct {
	steps    []porcupine.Operation
	values   map[int64]string // by version, as far as any answer shows them
	versions map[string]int64 // by value; each value is written only once
	reads    map[int64]int    // the number of judged reads of each version
}

type state struct {
	value   string
	version int64
	reads   int
	ended   bool // unanswered sets that come now have never happened
}

func (r *register) add(s step, from, until int64) {
	r.steps = append(r.steps, porcupine.Operation{Input: s, Call: from, Return: until})
}

// mayWrite keeps the search small. It only forbids orders, so it cannot make a wrong history pass.
func (r *register) mayWrite(now state, s step) bool {
	value, hasValue := r.values[now.version+1]
	version, hasVersion := r.versions[s.value]
	return now.reads == r.reads[now.version] && (!hasValue || value == s.value) &&
		(!hasVersion || version == now.version+1)
}

func (r *register) apply(before, input, _ interface{}) (bool, interface{}) {
	now, s := before.(state), input.(step)
	matches := s.wants == anyVersion || s.wants == now.version
	written := state{value: s.value, version: now.version + 1}
	switch {
	case s.kind == "end" || now.ended:
		return true, state{ended: true}
	case s.kind == "read":
		now.reads++
		return s.value == now.value && s.version == now.version, now
	case s.kind == "refused":
		return !matches, now
	default:
		return matches && (s.kind == "unanswered" || s.version == written.version) && r.mayWrite(now, s), written
	}
}

func (r *register) judge() porcupine.CheckResult {
	r.add(step{kind: "end"}, never-2, never-1)
	model := porcupine.Model{Init: func() interface{} { return state{value: "0"} }, Step: r.apply}
	return porcupine.CheckOperationsTimeout(model, r.steps, time.Minute)
}

type history struct {
	registers map[string]*register
	syncs     map[int64]event // by process: its last request, if that is an answered sync
}

func (h *history) take(request, answer event) {
	sync, followsSync := h.syncs[request.Process]
	delete(h.syncs, request.Process)
	if h.registers[request.Path] == nil {
		h.registers[request.Path] = &register{nil, map[int64]string{}, map[string]int64{}, map[int64]int{}}
	}
	r, version := h.registers[request.Path], answer.Stat[4]
	switch request.Op + " " + answer.Kind {
	case "sync ok":
		h.syncs[request.Process] = request
	case "getData ok":
		r.values[version], r.versions[answer.Data] = answer.Data, version
		if followsSync && request.Call == sync.Call+1 { // other reads may be stale
			r.reads[version]++
			r.add(step{"read", answer.Data, 0, version}, sync.Time, answer.Time)
		}
	case "setData ok":
		r.values[version], r.versions[request.Data] = request.Data, version
		r.add(step{"set", request.Data, request.Version, version}, request.Time, answer.Time)
	case "setData fail":
		if answer.Err == badVersion {
			r.add(step{"refused", request.Data, request.Version, 0}, request.Time, answer.Time)
		}
	case "setData info":
		r.add(step{"unanswered", request.Data, request.Version, 0}, request.Time, never)
	}
}

func read(lines *json.Decoder) map[string]*register {
	h := history{map[string]*register{}, map[int64]event{}}
	open := map[[2]int64]event{}
	for {
		var e event
		if err := lines.Decode(&e); err == io.EOF {
			break
		} else if err != nil {
			log.Fatal(err)
		}
		key := [2]int64{e.Process, e.Call}
		if request, isOpen := open[key]; isOpen {
			h.take(request, e)
			delete(open, key)
		} else if e.Kind == "invoke" && strings.HasPrefix(e.Path, "/register/") {
			open[key] = e
		}
	}
	for _, request := range open {
		h.take(request, event{Kind: "info"})
	}
	return h.registers
}

func main() {
	verdict, counts := porcupine.Ok, map[string]int{}
	for _, r := range read(json.NewDecoder(os.Stdin)) {
		for _, operation := range r.steps {
			counts[operation.Input.(step).kind]++
		}
		if verdict == porcupine.Ok {
			verdict = r.judge()
		}
	}
	if err := json.NewEncoder(os.Stdout).Encode(map[string]interface{}{"verdict": verdict, "counts": counts}); err != nil {
		log.Fatal(err)
	}
}
