// npm's bullmq@6 hands out jobs to workers: node bullmq.mjs PORT [JOBS].
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { FlowProducer, Queue, QueueEvents, Worker } from 'bullmq';
import Redis from 'ioredis';
import { port, run } from './testing.mjs';

const JOBS = Number(process.argv[3] ?? 10_000);
const connection = new Redis({ port, host: '127.0.0.1', maxRetriesPerRequest: null });
// By default QueueEvents reads from "$", and misses a job that ends before its own connection is up.
const fromFirstEvent = { connection, lastEventId: '0' };

const tests = {
  async many_jobs_with_retries() {
    const queue = new Queue('many', { connection });
    await queue.addBulk(Array.from({ length: JOBS }, (_, i) => ({ name: 'job', data: i, opts: { attempts: 3 } })));
    let [completed, failures] = [0, 0];
    await new Promise((resolve) => {
      for (let i = 0; i < 2; i++) {
        const worker = new Worker('many', async ({ data, attemptsMade }) => {
          if (data % 10 === 0 && attemptsMade < 2) throw new Error('not yet');
          return data;
        }, { connection, concurrency: 50 });
        worker.on('failed', () => failures++);
        worker.on('completed', () => ++completed === JOBS && resolve());
      }
    });
    assert.equal(failures, 2 * Math.ceil(JOBS / 10));
    assert.deepEqual(await queue.getJobCounts('completed', 'failed', 'wait', 'active'),
                     { completed: JOBS, failed: 0, wait: 0, active: 0 });
  },
  async order_and_delay() {
    const queue = new Queue('order', { connection });
    await queue.add('last', 0, { priority: 9 });
    await queue.add('second', 0, { priority: 1 });
    await queue.add('first', 0);
    const names = [];
    const worker = new Worker('order', async ({ name }) => names.push(name), { connection });
    await once(worker, 'drained');
    await queue.add('delayed', 0, { delay: 50 });
    await once(worker, 'completed');
    assert.deepEqual(names, ['first', 'second', 'last', 'delayed']);
  },
  async results_of_children() {
    const events = new QueueEvents('sums', fromFirstEvent);
    const worker = new Worker('sums', async (job) => {
      const values = Object.values(await job.getChildrenValues());
      return values.reduce((sum, value) => sum + value, job.data);
    }, { connection });
    const child = (data) => ({ name: 'child', queueName: 'sums', data });
    const { job } = await new FlowProducer({ connection })
      .add({ name: 'parent', queueName: 'sums', data: 1, children: [child(2), child(3)] });
    assert.equal(await job.waitUntilFinished(events), 6);
  },
  async job_that_fails() {
    const [queue, events] = [new Queue('failing', { connection }), new QueueEvents('failing', fromFirstEvent)];
    const worker = new Worker('failing', async () => { throw new Error('for good'); }, { connection });
    const job = await queue.add('job', 0, { attempts: 2, backoff: 1 });
    await assert.rejects(job.waitUntilFinished(events), /for good/);
    assert.deepEqual([await job.getState(), (await queue.getFailed())[0].attemptsMade], ['failed', 2]);
  },
};

await run(tests);
