// Tests with go-redis, in RESP2 and RESP3.
package main

import (
	"errors"
	"fmt"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"
)

const manyKeys = 200

// A session's keys begin with its prefix, so that both protocols can use the same servers.
type session struct {
	redis.UniversalClient
	prefix string
}

func connect(protocol int) redis.UniversalClient {
	return redis.NewUniversalClient(&redis.UniversalOptions{
		Addrs: addresses, MasterName: masterName, Protocol: protocol, ReadTimeout: within,
	})
}

func testGoRedis() {
	for _, protocol := range []int{2, 3} {
		s := session{connect(protocol), fmt.Sprintf("resp%d:", protocol)}
		test(s.prefix+"types", s.types)
		test(s.prefix+"pipeline and scan", s.pipelineAndScan)
		test(s.prefix+"watch", s.watch)
		test(s.prefix+"script", s.script)
		test(s.prefix+"channels", s.channels)
		test(s.prefix+"consumer group", s.consumerGroup)
		test(s.prefix+"json", s.json)
		check(s.Close())
	}
}

func (s session) types() {
	text, hash, scores := s.prefix+"text", s.prefix+"hash", s.prefix+"scores"
	equal(s.Get(ctx, text).Err(), error(redis.Nil))
	must(s.Set(ctx, text, "\x00\xff", time.Hour).Result())
	equal(must(s.Get(ctx, text).Result()), "\x00\xff")
	equal(redis.HasErrorPrefix(s.LPush(ctx, text, 1).Err(), "WRONGTYPE"), true)
	must(s.HSet(ctx, hash, "a", 1, "b", 2).Result())
	equal(must(s.HExpire(ctx, hash, time.Hour, "a", "c").Result()), []int64{1, -2})
	equal(must(s.HGetAll(ctx, hash).Result()), map[string]string{"a": "1", "b": "2"})
	members := []redis.Z{{Score: -1, Member: "low"}, {Score: 2.5, Member: "high"}}
	must(s.ZAdd(ctx, scores, members...).Result())
	equal(must(s.ZRangeWithScores(ctx, scores, 0, -1).Result()), members)
	equal(must(s.BZPopMax(ctx, time.Second, scores).Result()).Z, members[1])
}

func (s session) pipelineAndScan() {
	must(s.Pipelined(ctx, func(pipeline redis.Pipeliner) error {
		for number := range manyKeys {
			pipeline.Set(ctx, s.prefix+"many:"+strconv.Itoa(number), number, 0)
		}
		return nil
	}))
	found := map[string]bool{}
	for _, master := range s.masters() {
		keys := master.Scan(ctx, 0, s.prefix+"many:*", 10).Iterator()
		for keys.Next(ctx) {
			found[keys.Val()] = true
		}
		check(keys.Err())
	}
	equal(len(found), manyKeys)
}

func (s session) masters() []redis.Cmdable {
	if !isCluster {
		return []redis.Cmdable{s}
	}
	var masters []redis.Cmdable
	for _, shard := range must(s.ClusterShards(ctx).Result()) {
		node := shard.Nodes[0]
		masters = append(masters, redis.NewClient(&redis.Options{Addr: fmt.Sprintf("%s:%d", node.IP, node.Port)}))
	}
	return masters
}

// Several goroutines increment one key by reading and writing it.
func (s session) watch() {
	key := s.prefix + "watched"
	must(s.Set(ctx, key, 0, 0).Result())
	increment := func(transaction *redis.Tx) error {
		value := must(transaction.Get(ctx, key).Int())
		_, err := transaction.TxPipelined(ctx, func(pipeline redis.Pipeliner) error {
			return pipeline.Set(ctx, key, value+1, 0).Err()
		})
		return err
	}
	together(4, func() {
		for done := 0; done < 25; {
			if err := s.Watch(ctx, increment, key); !errors.Is(err, redis.TxFailedErr) {
				check(err)
				done++
			}
		}
	})
	equal(must(s.Get(ctx, key).Int()), 100)
}

// The library sends the script's text after NOSCRIPT.
func (s session) script() {
	admit := redis.NewScript("return redis.call('INCR', KEYS[1]) <= tonumber(ARGV[1]) and 1 or 0 -- " + s.prefix)
	var admitted atomic.Int64
	together(4, func() {
		for range 25 {
			admitted.Add(must(admit.Run(ctx, s, []string{s.prefix + "quota"}, 30).Int64()))
		}
	})
	equal(admitted.Load(), 30)
}

func (s session) channels() {
	hear := func(subscription *redis.PubSub, publish func() error) {
		defer subscription.Close()
		must(subscription.ReceiveTimeout(ctx, within)) // the confirmation
		check(publish())
		equal(must(subscription.ReceiveTimeout(ctx, within)).(*redis.Message).Payload, "hello")
	}
	channel := s.prefix + "news"
	hear(s.PSubscribe(ctx, s.prefix+"*"), func() error { return s.Publish(ctx, channel, "hello").Err() })
	hear(s.SSubscribe(ctx, channel), func() error { return s.SPublish(ctx, channel, "hello").Err() })
}

func (s session) consumerGroup() {
	key := s.prefix + "stream"
	must(s.XGroupCreateMkStream(ctx, key, "group", "$").Result())
	id := must(s.XAdd(ctx, &redis.XAddArgs{Stream: key, Values: []string{"job", "1"}}).Result())
	read := &redis.XReadGroupArgs{Group: "group", Consumer: "first", Streams: []string{key, ">"}}
	equal(must(s.XReadGroup(ctx, read).Result())[0].Messages[0].Values, map[string]any{"job": "1"})
	claim := &redis.XAutoClaimArgs{Stream: key, Group: "group", Consumer: "second", Start: "0"}
	claimed, _, err := s.XAutoClaim(ctx, claim).Result()
	equal(must(claimed, err)[0].ID, id)
	equal(must(s.XPending(ctx, key, "group").Result()).Consumers, map[string]int64{"second": 1})
	equal(must(s.XInfoStreamFull(ctx, key, 10).Result()).Groups[0].PelCount, 1)
	equal(must(s.XAck(ctx, key, "group", id).Result()), 1)
	equal(must(s.XInfoGroups(ctx, key).Result())[0].Pending, 0)
}

func (s session) json() {
	key := s.prefix + "document"
	must(s.JSONSet(ctx, key, "$", map[string]any{"tags": []string{"a"}}).Result())
	equal(must(s.JSONArrAppend(ctx, key, "$.tags", `"b"`).Result()), []int64{2})
	equal(must(s.JSONGet(ctx, key, "$.tags").Result()), `[["a","b"]]`)
}
