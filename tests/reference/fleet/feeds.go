package main

// This file has what paddock-lb and paddock-net ask the scheduler.

import (
	"bufio"
	"encoding/json"
	"strings"
	"time"
)

const schedulerPort = "8080"

type event struct {
	EventType, TaskId string
	Sequence          int64
}

// subscribe returns the events of a stream, until the channel is closed, and a second connection for requests.
func (m *machine) subscribe(kind, query string) (<-chan event, *connection, func(), error) {
	stream, err := m.dial(schedulerPort, kind, daemonConnect)
	if err != nil {
		return nil, nil, nil, err
	}
	var calls *connection
	answer, err := stream.begin("/v2/events?"+query, nil)
	if err == nil {
		calls, err = m.dial(schedulerPort, kind, daemonConnect)
	}
	if err != nil {
		stream.Close()
		return nil, nil, nil, err
	}
	events := make(chan event, 64)
	go func() {
		defer close(events)
		lines := bufio.NewScanner(answer.Body)
		lines.Buffer(nil, 1<<20)
		for lines.Scan() {
			var e event
			_ = stream.SetDeadline(time.Now().Add(answerPatience))
			if text := lines.Text(); strings.HasPrefix(text, "data: ") {
				must(json.Unmarshal([]byte(text[len("data: "):]), &e))
				events <- e
			}
		}
	}()
	return events, calls, func() {
		stream.Close()
		calls.Close()
		for range events {
			continue
		}
	}, nil
}

type streamEnded struct{}

func (streamEnded) Error() string { return "the event stream has ended" }

func (m *machine) followApps(inSync func()) error {
	events, calls, end, err := m.subscribe("lb", "plan-format=light&balancer="+m.name)
	if err != nil {
		return err
	}
	defer end()
	reports := time.NewTicker(5 * time.Second)
	defer reports.Stop()
	var draining []string
	for gathered := time.After(0); err == nil; {
		select {
		case e, open := <-events:
			if !open {
				return streamEnded{}
			}
			if e.EventType == "instance_draining_event" {
				draining = append(draining, e.TaskId)
			}
			if gathered == nil {
				gathered = time.After(20 * time.Millisecond)
			}
		case <-reports.C:
			err = calls.call("/v2/balancers/"+m.name+"/requests", object{"requestsPerSecond": object{}}, nil)
		case <-gathered:
			if err = calls.call("/v2/apps?embed=apps.tasks&embed=apps.readiness", nil, nil); err == nil {
				inSync()
			}
			if err == nil && len(draining) > 0 {
				err = calls.call("/v2/balancers/"+m.name+"/drained", object{"taskIds": draining}, nil)
				count("drained", len(draining))
			}
			gathered, draining = nil, nil
		}
	}
	return err
}

func (m *machine) followVips(inSync func()) error {
	events, calls, end, err := m.subscribe("net", "event_type=network_event&node="+m.name)
	if err != nil {
		return err
	}
	defer end()
	var update event
	err = calls.call("/v2/network", nil, &update)
	for open := true; err == nil; {
		report := object{"sequence": update.Sequence, "busy": []string{}}
		if calls.call("/v2/network/nodes/"+m.name, report, nil) != nil {
			// The scheduler closes a connection that has been idle.
			calls.Close()
			if calls, err = m.dial(schedulerPort, "net", daemonConnect); err != nil {
				return err
			}
			defer calls.Close()
			if err = calls.call("/v2/network/nodes/"+m.name, report, nil); err != nil {
				return err
			}
		}
		inSync()
		if update, open = <-events; !open {
			return streamEnded{}
		}
		for len(events) > 0 {
			update = <-events
		}
	}
	return err
}
