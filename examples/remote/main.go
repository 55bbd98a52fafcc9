// Command remote runs two processes that talk over protoactor's remote. One has a bank of entities (bank.go). In the other, actors ask it, subscribe to
// an account, and take its receipts (office.go). The bank is killed in the middle of 100 payments, and started again once the subscriber has noticed,
// which takes ten seconds. A run takes about 25 s.
//
//	go run ./remote
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"log/slog"
	"net"
	"os"
	"os/exec"
	"strconv"
	"sync"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/asynkron/protoactor-go/remote"
	"google.golang.org/grpc"
	"google.golang.org/grpc/keepalive"

	"github.com/sheaf-go/sheaf/actors/bridge"
	"github.com/sheaf-go/sheaf/entity"
)

const payments = 100

func main() {
	if len(os.Args) == 4 {
		runBank(os.Args[1], os.Args[2], os.Args[3])
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	context.AfterFunc(ctx, func() {
		if errors.Is(ctx.Err(), context.DeadlineExceeded) {
			log.Fatal("the example has not ended in time")
		}
	})
	dir, err := os.MkdirTemp("", "sheaf-remote")
	must(err)
	system := node("127.0.0.1:0")
	kept := make(chan receipt, 2*payments)
	archivist := system.Root.Spawn(actor.PropsFromProducer(func() actor.Actor { return &archive{keep: func(r receipt) { kept <- r }} }))
	_, err = system.Root.SpawnNamed(bridge.Relay[receipt](archivist), "receipts")
	must(err)

	process, address := startBank(ctx, dir, "127.0.0.1:0", system.Address())
	pid := actor.NewPID(address, "bank")
	bank := bridge.NewClient[entity.Event](system, pid)
	half, gone, whole := watch(system, pid)
	var supervisor sync.WaitGroup
	supervisor.Go(func() {
		<-half
		kill(process)
		<-gone
		fmt.Println("the bank was killed, and the subscriber has learned it")
		process, _ = startBank(ctx, dir, address, system.Address())
	})

	for n := 1; n <= payments; n++ {
		if balance, err := pay(ctx, bank, fmt.Sprint("payment ", n), 1); err != nil || balance != n {
			must(errors.Join(fmt.Errorf("payment %d: the balance is %d", n, balance), err))
		}
	}
	supervisor.Wait()
	balance, err := pay(ctx, bank, "payment 1", 1)
	must(err)
	fmt.Println("the first payment, asked again:", balance)
	_, err = pay(ctx, bank, "too much", -1000)
	fmt.Println("refused as too much:", errors.Is(err, errTooLow))
	<-whole
	fmt.Println("the subscriber has the balance", payments)
	for n := 1; n <= payments; n++ {
		if r := <-kept; r.Balance != n {
			must(fmt.Errorf("receipt %d has the balance %d", n, r.Balance))
		}
	}
	fmt.Println("receipts, each once and in order:", payments+len(kept))
	kill(process)
	must(os.RemoveAll(dir))
}

// watch spawns the subscriber. The channels are closed when it has seen half of the payments, an interruption, and all payments.
func watch(system *actor.ActorSystem, bank *actor.PID) (half, gone, whole <-chan struct{}) {
	signal := func() (<-chan struct{}, func()) {
		c := make(chan struct{})
		return c, sync.OnceFunc(func() { close(c) })
	}
	half, atHalf := signal()
	gone, atGone := signal()
	whole, atWhole := signal()
	system.Root.Spawn(actor.PropsFromProducer(func() actor.Actor {
		return &watcher{bank: bank, interrupted: func(error) { atGone() }, balance: func(cents int) {
			if cents >= payments/2 {
				atHalf()
			}
			if cents == payments {
				atWhole()
			}
		}}
	}))
	return half, gone, whole
}

// node returns an actor system that listens at an address.
func node(address string, dial ...grpc.DialOption) *actor.ActorSystem {
	host, service, err := net.SplitHostPort(address)
	must(err)
	port, err := strconv.Atoi(service)
	must(err)
	system := actor.NewActorSystem(actor.WithLoggerFactory(func(*actor.ActorSystem) *slog.Logger { return slog.New(slog.DiscardHandler) }))
	config := remote.Configure(host, port, remote.WithServerOptions(
		grpc.MaxRecvMsgSize(64<<20),
		grpc.KeepaliveEnforcementPolicy(keepalive.EnforcementPolicy{MinTime: 5 * time.Second}),
	))
	pings := keepalive.ClientParameters{Time: 10 * time.Second, Timeout: 5 * time.Second}
	config.DialOptions = append(config.DialOptions, grpc.WithKeepaliveParams(pings))
	config.MaxRetryCount = 1
	config.DialOptions = append(config.DialOptions, dial...)
	remote.NewRemote(system, config).Start()
	return system
}

// runBank is the second process. It prints its address, and ends with the first.
func runBank(dir, listen, office string) {
	system := node(listen)
	in := openBank(context.Background(), system, dir, office)
	fmt.Println(system.Address())
	_, _ = io.Copy(io.Discard, os.Stdin)
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	must(in.Close(ctx))
}

func startBank(ctx context.Context, dir, listen, office string) (process *exec.Cmd, address string) {
	program, err := os.Executable()
	must(err)
	process = exec.CommandContext(ctx, program, dir, listen, office)
	process.Stderr = os.Stderr
	_, err = process.StdinPipe()
	must(err)
	out, err := process.StdoutPipe()
	must(err)
	must(process.Start())
	_, err = fmt.Fscanln(out, &address)
	must(err)
	return process, address
}

func kill(process *exec.Cmd) {
	must(process.Process.Kill())
	_ = process.Wait() // it reports the kill
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
