// Command concurrency campaigns in many elections with etcd's own package, as a service without
// Herald would: one session, and a goroutine for each election. It prints the number of elections
// that it leads whenever that changes.
//
// Usage: concurrency ENDPOINT ID ELECTIONS TTL_SECONDS
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"strconv"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

func main() {
	endpoint, id := os.Args[1], os.Args[2]
	count, err := strconv.Atoi(os.Args[3])
	check(err)
	ttl, err := strconv.Atoi(os.Args[4])
	check(err)
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{endpoint}})
	check(err)
	session, err := concurrency.NewSession(client, concurrency.WithTTL(ttl))
	check(err)
	var leading atomic.Int64
	for i := range count {
		go func() {
			check(concurrency.NewElection(session, fmt.Sprintf("shard-%d", i)).Campaign(context.Background(), id))
			leading.Add(1)
		}()
	}
	for told := int64(-1); ; time.Sleep(10 * time.Millisecond) {
		select {
		case <-session.Done():
			log.Fatal("the session has ended")
		default:
		}
		if now := leading.Load(); now != told {
			told = now
			fmt.Println(now)
		}
	}
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
