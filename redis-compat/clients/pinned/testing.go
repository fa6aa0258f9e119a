// What the tests in Go share. ../../README.md describes the environment variables and the output.
package main

import (
	"context"
	"fmt"
	"os"
	"reflect"
	"strings"
	"sync"
	"time"
)

const within = time.Minute // Whatever takes longer hangs.

var (
	ctx        = context.Background()
	addresses  = strings.Split(os.Getenv("ADDRESSES"), ",")
	masterName = os.Getenv("MASTER_NAME")
	isCluster  = os.Getenv("CLUSTER") != ""
	exitStatus = 0
)

// failureOf returns what the function panics with, or nil.
func failureOf(function func()) (failure any) {
	defer func() { failure = recover() }()
	function()
	return nil
}

func test(name string, body func()) {
	if failure := failureOf(body); failure != nil {
		exitStatus = 1
		fmt.Printf("not ok %s: %v\n", name, failure)
	} else {
		fmt.Println("ok", name)
	}
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func equal[T any](found, expected T) {
	if !reflect.DeepEqual(found, expected) {
		panic(fmt.Sprintf("%v is not %v", found, expected))
	}
}

func until(what string, holds func() bool) {
	for end := time.Now().Add(within); !holds(); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(end) {
			panic("waited in vain until " + what)
		}
	}
}

// together runs the body in several goroutines, and passes a failure on.
func together(count int, body func()) {
	failures := make([]any, count)
	var group sync.WaitGroup
	for number := range count {
		group.Go(func() { failures[number] = failureOf(body) })
	}
	group.Wait()
	for _, failure := range failures {
		equal(failure, nil)
	}
}

func main() {
	map[string]func(){"go-redis": testGoRedis, "asynq": testAsynq}[os.Args[1]]()
	os.Exit(exitStatus)
}
