package main

// This file has what paddock-lb and paddock-net ask the scheduler and tell it. HAProxy and the kernel take each change
// at once, and no task has connections. No app scales by its requests, so balancers report none.

import (
	"encoding/json"
	"fmt"
	"time"
)

const gatherPause = 20 * time.Millisecond

var resyncPause = 30 * time.Second

type set = map[string]bool

func keys(s set) []string {
	all := []string{}
	for key := range s {
		all = append(all, key)
	}
	return all
}

// gauge is one machine's part of a counter.
type gauge struct {
	name  string
	value int
}

func (g *gauge) set(value int) {
	count(g.name, value-g.value)
	g.value = value
}

// ---- paddock-lb ----

type task struct{ Id, State, Version string }

type routing struct {
	Sequence int64
	Traced   bool
	Tasks    map[string]*task
	Draining map[string]*int64
}

type balancer struct {
	*scheduler
	path                        string
	copy                        routing // with the feed
	announced, versions, served set
	confirmed                   set
	tasks                       gauge
}

func (b *balancer) takeEvent(text []byte) error {
	if !b.hasFeed {
		var event struct{ EventType, TaskId string }
		must(json.Unmarshal(text, &event))
		if event.EventType == "instance_draining_event" {
			b.announced[event.TaskId] = true
		}
		return nil
	}
	var update routing
	must(json.Unmarshal(text, &update))
	if update.Sequence <= b.copy.Sequence {
		return nil
	}
	if b.copy.Sequence++; update.Sequence != b.copy.Sequence {
		return fmt.Errorf("the update %d is missing", b.copy.Sequence)
	}
	merge(b.copy.Tasks, update.Tasks)
	merge(b.copy.Draining, update.Draining)
	return nil
}

func merge[T any](table, changes map[string]*T) {
	for key, record := range changes {
		if table[key] = record; record == nil {
			delete(table, key)
		}
	}
}

// readList returns the tasks of all apps, and the tasks to report as drained. It fetches their versions too.
func (b *balancer) readList() (tasks []task, leaving set, err error) {
	var list struct {
		Apps []struct {
			Id, Version string
			Tasks       []task
		}
	}
	leaving, b.announced = b.announced, set{}
	err = b.call("/v2/apps?embed=apps.tasks&embed=apps.readiness", nil, &list)
	for _, app := range list.Apps {
		for _, t := range app.Tasks {
			target := "/v2/apps" + app.Id + "/versions/" + t.Version
			if err == nil && t.Version != app.Version && !b.versions[target] {
				b.versions[target], err = true, b.call(target, nil, nil)
			}
			if t.State == "TASK_KILLING" {
				leaving[t.Id] = true
			}
		}
		tasks = append(tasks, app.Tasks...)
	}
	return tasks, leaving, err
}

func (b *balancer) readCopy() (tasks []task, leaving set, err error) {
	leaving = set{}
	for _, t := range b.copy.Tasks {
		tasks = append(tasks, *t)
	}
	for id := range b.copy.Draining {
		if !b.confirmed[id] {
			leaving[id] = true
		}
	}
	return tasks, leaving, nil
}

// serve puts the present tasks in force, and sends the reports.
func (b *balancer) serve() error {
	read := b.readList
	if b.hasFeed {
		read = b.readCopy
	}
	tasks, leaving, err := read()
	served, added := set{}, set{}
	for _, t := range tasks {
		if served[t.Id] = t.State == "TASK_RUNNING"; served[t.Id] && b.served != nil && !b.served[t.Id] {
			added[t.Id] = true
		}
	}
	b.served = served
	if err == nil && len(added) > 0 && (!b.hasFeed || b.copy.Traced) {
		err = b.report("serving", b.path+"/serving", object{"taskIds": keys(added)})
	}
	if err == nil && len(leaving) > 0 {
		err = b.report("drained", b.path+"/drained", object{"taskIds": keys(leaving)})
	}
	for id := range leaving {
		if !b.confirmed[id] {
			b.confirmed[id] = true
			count("drained", 1)
		}
	}
	b.tasks.set(len(tasks))
	return err
}

func (m *machine) followApps(inSync func()) error {
	s, err := m.subscribe("lb", "/v2/routing/events?balancer="+m.name, "plan-format=light&balancer="+m.name)
	if err != nil {
		return err
	}
	defer s.close()
	b := balancer{scheduler: s, path: "/v2/balancers/" + m.name, announced: set{}, versions: set{}, confirmed: set{},
		tasks: gauge{name: "tasks of balancers"}}
	defer b.tasks.set(0)
	if s.hasFeed {
		err = s.call("/v2/routing?balancer="+m.name, nil, &b.copy)
	}
	for due, isStale := time.After(0), true; err == nil; {
		select {
		case text, open := <-s.events:
			if !open {
				return errStreamEnded
			}
			if err = b.takeEvent(text); !isStale {
				due, isStale = time.After(gatherPause), true
			}
		case <-due:
			begun := time.Now()
			if err = b.serve(); err == nil {
				inSync()
			}
			// The scheduler gets a pause as long as the request took.
			if took := time.Since(begun); len(s.events) > 0 && took > gatherPause {
				due, isStale = time.After(took), true
			} else if due, isStale = nil, false; !s.hasFeed {
				due = time.After(resyncPause)
			}
		}
	}
	return err
}

// ---- paddock-net ----

type networkUpdate struct {
	Sequence      int64
	Instances     []struct{ Id, State string }
	GoneInstances []string
}

type node struct {
	*scheduler
	sequence int64
	states   map[string]string // by the instance's id
	drained  set
}

func (n *node) apply(update networkUpdate) {
	if update.Sequence <= n.sequence {
		return
	}
	n.sequence = update.Sequence
	for _, id := range update.GoneInstances {
		delete(n.states, id)
	}
	for _, i := range update.Instances {
		n.states[i.Id] = i.State
	}
}

// confirm reports while an instance leaves. A released node does that before it looks for connections, and again after.
func (n *node) confirm() (err error) {
	target, busy, hasLeaving := "/v2/network/nodes/"+n.machine.name, set{}, false
	for id, state := range n.states {
		if hasLeaving = hasLeaving || state == "leaving"; state == "leaving" && !n.drained[id] {
			busy[id], n.drained[id] = true, true
		}
	}
	if len(busy) > 0 && !n.hasFeed {
		err = n.report("node", target, object{"sequence": n.sequence, "busy": keys(busy)})
	}
	if err == nil && hasLeaving {
		err = n.report("node", target, object{"sequence": n.sequence, "busy": []string{}})
	}
	return err
}

func (m *machine) followVips(inSync func()) error {
	s, err := m.subscribe("net", "/v2/network/events?node="+m.name, "event_type=network_event&node="+m.name)
	if err != nil {
		return err
	}
	defer s.close()
	n, instances := node{scheduler: s, states: map[string]string{}, drained: set{}}, gauge{name: "instances of nodes"}
	defer instances.set(0)
	var whole networkUpdate
	err = s.call("/v2/network", nil, &whole)
	for n.apply(whole); err == nil; {
		if err = n.confirm(); err != nil {
			break
		}
		instances.set(len(n.states))
		inSync()
		for reported := n.sequence; n.sequence == reported || len(s.events) > 0; {
			var update networkUpdate
			text, open := <-s.events
			if !open {
				return errStreamEnded
			}
			must(json.Unmarshal(text, &update))
			n.apply(update)
		}
	}
	return err
}
