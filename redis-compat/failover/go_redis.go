// Appends numbers to a list with go-redis.
package main

import (
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"
)

func main() {
	options := &redis.UniversalOptions{
		Addrs:      strings.Split(os.Getenv("ADDRESSES"), ","),
		MasterName: os.Getenv("MASTER_NAME"),
		Password:   os.Getenv("PASSWORD"),
	}
	if os.Getenv("RETRIES") != "" {
		options.MaxRetries = 20
	}
	client := redis.NewUniversalClient(options)
	pause, err := time.ParseDuration(os.Getenv("PAUSE_MS") + "ms")
	if err != nil {
		panic(err)
	}
	for number := 0; ; number++ {
		if err := client.RPush(context.Background(), os.Getenv("KEY"), number).Err(); err != nil {
			fmt.Println("failed", number, err)
		} else {
			fmt.Println("ok", number)
		}
		time.Sleep(pause)
	}
}
