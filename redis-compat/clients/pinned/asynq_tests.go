// Tests with asynq, a queue of jobs. Each test has a queue of its own.
package main

import (
	"context"
	"errors"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/hibiken/asynq"
)

const (
	jobCount     = 300
	pollInterval = 50 * time.Millisecond
)

type queues struct {
	servers   asynq.RedisConnOpt
	client    *asynq.Client
	inspector *asynq.Inspector
}

func asynqServers() asynq.RedisConnOpt {
	switch {
	case isCluster:
		return asynq.RedisClusterClientOpt{Addrs: addresses, ReadTimeout: within}
	case masterName != "":
		return asynq.RedisFailoverClientOpt{MasterName: masterName, SentinelAddrs: addresses, ReadTimeout: within}
	}
	return asynq.RedisClientOpt{Addr: addresses[0], ReadTimeout: within}
}

func testAsynq() {
	servers := asynqServers()
	q := queues{servers, asynq.NewClient(servers), asynq.NewInspector(servers)}
	test("each job is done once", q.eachJobOnce)
	test("unique and scheduled jobs", q.uniqueAndScheduled)
	test("archive and result", q.archiveAndResult)
	test("cancellation", q.cancellation)
}

// work starts a worker. The caller shuts it down.
func (q queues) work(queue string, handle asynq.HandlerFunc) *asynq.Server {
	worker := asynq.NewServer(q.servers, asynq.Config{
		Concurrency: 4, Queues: map[string]int{queue: 1}, LogLevel: asynq.ErrorLevel,
		TaskCheckInterval: pollInterval, DelayedTaskCheckInterval: pollInterval,
		RetryDelayFunc: func(int, error, *asynq.Task) time.Duration { return 0 },
	})
	check(worker.Start(handle))
	return worker
}

func (q queues) enqueue(queue, payload string, options ...asynq.Option) (*asynq.TaskInfo, error) {
	return q.client.Enqueue(asynq.NewTask("job", []byte(payload), asynq.Queue(queue)), options...)
}

func (q queues) awaitState(job *asynq.TaskInfo, state asynq.TaskState) *asynq.TaskInfo {
	until("the job is "+state.String(), func() bool {
		job = must(q.inspector.GetTaskInfo(job.Queue, job.ID))
		return job.State == state
	})
	return job
}

// Two workers share the jobs. Every tenth job fails at its first attempt.
func (q queues) eachJobOnce() {
	var done [jobCount]atomic.Int32
	handle := func(job context.Context, task *asynq.Task) error {
		number := must(strconv.Atoi(string(task.Payload())))
		if retries, _ := asynq.GetRetryCount(job); retries == 0 && number%10 == 0 {
			return errors.New("try again")
		}
		done[number].Add(1)
		return nil
	}
	defer q.work("many", handle).Shutdown()
	defer q.work("many", handle).Shutdown()
	for number := range jobCount {
		must(q.enqueue("many", strconv.Itoa(number)))
	}
	until("the queue is empty", func() bool { return must(q.inspector.GetQueueInfo("many")).Size == 0 })
	for number := range done {
		equal(done[number].Load(), 1)
	}
	equal(must(q.inspector.GetQueueInfo("many")).FailedTotal, jobCount/10)
}

func (q queues) uniqueAndScheduled() {
	later := must(q.enqueue("timed", "later", asynq.ProcessIn(time.Hour), asynq.Unique(time.Hour)))
	_, err := q.enqueue("timed", "later", asynq.Unique(time.Hour))
	equal(errors.Is(err, asynq.ErrDuplicateTask), true)
	soon := must(q.enqueue("timed", "soon", asynq.ProcessIn(time.Second), asynq.Retention(time.Hour)))
	defer q.work("timed", func(context.Context, *asynq.Task) error { return nil }).Shutdown()
	q.awaitState(soon, asynq.TaskStateCompleted)
	equal(must(q.inspector.ListScheduledTasks("timed"))[0].ID, later.ID)
}

func (q queues) archiveAndResult() {
	var isFixed atomic.Bool
	defer q.work("archive", func(_ context.Context, task *asynq.Task) error {
		if !isFixed.Load() {
			return errors.New("broken")
		}
		_, err := task.ResultWriter().Write([]byte("done"))
		return err
	}).Shutdown()
	job := must(q.enqueue("archive", "", asynq.MaxRetry(1), asynq.Retention(time.Hour)))
	equal(q.awaitState(job, asynq.TaskStateArchived).LastErr, "broken")
	isFixed.Store(true)
	check(q.inspector.RunTask(job.Queue, job.ID))
	equal(string(q.awaitState(job, asynq.TaskStateCompleted).Result), "done")
}

// The request travels by pub/sub. It is repeated, because the worker may not have subscribed yet.
func (q queues) cancellation() {
	defer q.work("cancel", func(job context.Context, _ *asynq.Task) error {
		<-job.Done()
		return job.Err()
	}).Shutdown()
	job := must(q.enqueue("cancel", "", asynq.MaxRetry(0)))
	until("the job is cancelled", func() bool {
		check(q.inspector.CancelProcessing(job.ID))
		return must(q.inspector.GetTaskInfo(job.Queue, job.ID)).State == asynq.TaskStateArchived
	})
}
