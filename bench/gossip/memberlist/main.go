// SPDX-License-Identifier: Apache-2.0

// The driver of hashicorp/memberlist, with its defaults for a LAN. ../driver.hpp says what a
// driver does. A node passes on what is new to it, as Serf does.
package main

import (
	"bufio"
	"fmt"
	"io"
	"log"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"
)

const (
	firstPort = 30000
	step      = 5 * time.Millisecond
)

// A pair is a key and then its value.
type pair []byte

var (
	updates             []pair
	keyBytes, pairBytes int      // the same for all updates
	writeTimes          sync.Map // by key, in microseconds
)

func readUpdates(path string) {
	text, err := os.ReadFile(path)
	if err != nil {
		log.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), " ")
		updates = append(updates, pair(key+value))
		keyBytes, pairBytes = len(key), len(key)+len(value)
	}
}

func (p pair) Invalidates(memberlist.Broadcast) bool { return false }
func (p pair) Message() []byte                       { return p }
func (p pair) Finished()                             {}
func (p pair) UniqueBroadcast()                      {}

type node struct {
	list  *memberlist.Memberlist
	queue memberlist.TransmitLimitedQueue

	lock   sync.Mutex
	state  map[string]string
	timed  bool
	delays []int64
}

// add tells whether the key is new.
func (n *node) add(p pair, received bool) bool {
	n.lock.Lock()
	defer n.lock.Unlock()
	if _, known := n.state[string(p[:keyBytes])]; known {
		return false
	}
	text := string(p)
	n.state[text[:keyBytes]] = text[keyBytes:]
	if received && n.timed {
		written, _ := writeTimes.Load(text[:keyBytes])
		n.delays = append(n.delays, time.Now().UnixMicro()-written.(int64))
	}
	return true
}

func (n *node) size() int {
	n.lock.Lock()
	defer n.lock.Unlock()
	return len(n.state)
}

func (n *node) NodeMeta(int) []byte { return nil }

func (n *node) NotifyMsg(message []byte) {
	if n.add(message, true) {
		n.queue.QueueBroadcast(pair(slices.Clone(message)))
	}
}

func (n *node) GetBroadcasts(overhead, limit int) [][]byte {
	return n.queue.GetBroadcasts(overhead, limit)
}

func (n *node) LocalState(bool) []byte {
	n.lock.Lock()
	defer n.lock.Unlock()
	all := make([]byte, 0, len(n.state)*pairBytes)
	for key, value := range n.state {
		all = append(append(all, key...), value...)
	}
	return all
}

func (n *node) MergeRemoteState(all []byte, _ bool) {
	for each := range slices.Chunk(all, pairBytes) {
		n.add(each, true)
	}
}

// start returns when the node has the state of the first one.
func start(index, count int, timed bool) *node {
	n := &node{state: map[string]string{}, timed: timed}
	config := memberlist.DefaultLANConfig()
	config.Name = fmt.Sprint("node-", index)
	config.BindAddr = "127.0.0.1"
	config.BindPort = firstPort + index
	config.AdvertisePort = config.BindPort
	config.Delegate = n
	config.LogOutput = io.Discard
	n.queue.NumNodes = func() int { return count }
	n.queue.RetransmitMult = config.RetransmitMult
	var err error
	if n.list, err = memberlist.Create(config); err != nil {
		log.Fatal(err)
	}
	if _, err = n.list.Join([]string{fmt.Sprint("127.0.0.1:", firstPort)}); err != nil {
		log.Fatal(err)
	}
	return n
}

// await tells whether the condition came to hold for all nodes within the limit.
func await(nodes []*node, limit time.Duration, holds func(*node) bool) bool {
	end := time.Now().Add(limit)
	for slices.ContainsFunc(nodes, func(n *node) bool { return !holds(n) }) {
		if time.Now().After(end) {
			return false
		}
		time.Sleep(step)
	}
	return true
}

func mark() {
	fmt.Println("mark")
	if _, err := bufio.NewReader(os.Stdin).ReadString('\n'); err != nil {
		log.Fatal(err)
	}
}

func spread(nodes []*node) {
	mark()
	began := time.Now()
	for number, made := range updates {
		time.Sleep(time.Until(began.Add(time.Duration(number) * step)))
		writer := number % len(nodes)
		writeTimes.Store(string(made[:keyBytes]), time.Now().UnixMicro())
		nodes[writer].add(made, false)
		nodes[writer].queue.QueueBroadcast(made)
	}
	await(nodes, 10*time.Second, func(n *node) bool { return n.size() == len(updates) })
	mark()
	var line strings.Builder
	for _, n := range nodes {
		n.lock.Lock()
		for _, delay := range n.delays {
			fmt.Fprint(&line, delay, " ")
		}
		n.lock.Unlock()
	}
	fmt.Println(line.String())
}

// The keys would take minutes through the broadcast queue, so only the seed gets them.
func join(nodes []*node) {
	for _, made := range updates {
		nodes[0].add(made, false)
	}
	mark()
	if start(len(nodes), len(nodes)+1, false).size() != len(updates) {
		log.Fatal("the new node lacks keys")
	}
	mark()
	fmt.Println()
}

func main() {
	scenarios := map[string]func([]*node){"spread": spread, "join": join}
	if len(os.Args) != 4 || scenarios[os.Args[1]] == nil {
		log.Fatal("usage: memberlist spread|join NODES FILE")
	}
	count, err := strconv.Atoi(os.Args[2])
	if err != nil {
		log.Fatal(err)
	}
	readUpdates(os.Args[3])
	var nodes []*node
	for index := range count {
		nodes = append(nodes, start(index, count, os.Args[1] == "spread"))
	}
	// A node that has missed a rumor learns of it in an exchange of states, 30 s or more later.
	// Joining again makes that exchange now.
	for _, n := range nodes {
		if _, err := n.list.Join([]string{fmt.Sprint("127.0.0.1:", firstPort)}); err != nil {
			log.Fatal(err)
		}
	}
	if !await(nodes, time.Minute, func(n *node) bool { return n.list.NumMembers() == count }) {
		log.Fatal("the nodes have not met")
	}
	time.Sleep(3 * time.Second)
	scenarios[os.Args[1]](nodes)
}
