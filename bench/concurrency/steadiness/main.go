// Command steadiness leads with etcd's own package, once for each TTL and each with a client of its
// own. It prints the lines that bench/src/steadiness/outcomes.ts describes.
//
// Usage: steadiness ENDPOINT,ENDPOINT,… TTL_SECONDS…
package main

import (
	"context"
	"fmt"
	"log"
	"math/rand"
	"os"
	"strconv"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"google.golang.org/grpc"
)

// keepAlives moves a deadline with each answer. etcd answers the requests of a stream in order.
type keepAlives struct {
	grpc.ClientStream
	deadline *time.Timer
	safeFor  time.Duration
	pending  chan time.Time
}

func (k *keepAlives) SendMsg(request any) error {
	k.pending <- time.Now().Add(k.safeFor)
	return k.ClientStream.SendMsg(request)
}

func (k *keepAlives) RecvMsg(answer any) error {
	if err := k.ClientStream.RecvMsg(answer); err != nil {
		return err
	}
	k.deadline.Reset(time.Until(<-k.pending))
	return nil
}

func lead(endpoints []string, ttl, index int) {
	report := func(what string) { fmt.Println("concurrency", ttl, index, what) }
	lease := time.Duration(ttl) * time.Second
	time.Sleep(time.Duration(rand.Int63n(int64(lease / 3))))
	safeFor := lease * 9 / 10
	deadline := time.AfterFunc(safeFor, func() { report("late") })
	observe := grpc.WithChainStreamInterceptor(func(ctx context.Context, desc *grpc.StreamDesc, conn *grpc.ClientConn,
		method string, open grpc.Streamer, options ...grpc.CallOption) (grpc.ClientStream, error) {
		stream, err := open(ctx, desc, conn, method, options...)
		if err == nil && desc.StreamName == "LeaseKeepAlive" {
			stream = &keepAlives{stream, deadline, safeFor, make(chan time.Time, 1000)}
		}
		return stream, err
	})
	client := must(clientv3.New(clientv3.Config{Endpoints: endpoints, DialOptions: []grpc.DialOption{observe}}))
	session := must(concurrency.NewSession(client, concurrency.WithTTL(ttl)))
	election := concurrency.NewElection(session, fmt.Sprint("concurrency-", index))
	must(election, election.Campaign(context.Background(), "leader"))
	report("leads")
	<-session.Done()
	report("lost")
}

func main() {
	for index, ttl := range os.Args[2:] {
		go lead(strings.Split(os.Args[1], ","), must(strconv.Atoi(ttl)), index)
	}
	time.Sleep(time.Hour)
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}
