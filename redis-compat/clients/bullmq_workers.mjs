// npm's bullmq@6 under load: node bullmq_workers.mjs PORT [JOBS]. Its scripts build the names of keys that they do not
// declare. Each producer and each worker has its own connections, so the scripts meet on several server threads.
// Meanwhile other clients take a lock of redlock, whose scripts Cobnut proves and runs without its script lock.
import assert from 'node:assert/strict';
import { Queue, Worker } from 'bullmq';
import Redis from 'ioredis';
import Redlock from 'redlock';
import { port, run } from './testing.mjs';

const JOBS = Number(process.argv[3] ?? 10_000);
const [PRODUCERS, WORKERS, LOCKERS, BULK] = [4, 8, 3, 25];
const QUEUES = ['left', 'right'];
// A lock that runs out on a slow machine would hand its job out again, and rightly so.
const options = { connection: { port, host: '127.0.0.1' }, concurrency: 10, lockDuration: 600_000 };

async function produce(producer) {
  const queue = new Queue(QUEUES[producer % QUEUES.length], { connection: options.connection });
  for (let first = producer * BULK; first < JOBS; first += PRODUCERS * BULK) {
    const numbers = Array.from({ length: Math.min(BULK, JOBS - first) }, (_, i) => first + i);
    await queue.addBulk(numbers.map((data) => ({ name: 'job', data, opts: { priority: data % 3 } })));
  }
  return queue;
}

// Reads and then writes a counter, so without the lock additions would be lost. Returns how often.
async function countUnderLock(isDone) {
  const client = new Redis(options.connection);
  const redlock = new Redlock([client], { retryCount: -1, retryDelay: 5, retryJitter: 5 });
  let added = 0;
  do {
    const lock = await redlock.lock('guard', options.lockDuration);
    await client.set('count', Number(await client.get('count')) + 1);
    await lock.unlock();
    added++;
  } while (!isDone());
  return added;
}

const tests = {
  async each_job_is_done_once() {
    const runs = new Array(JOBS).fill(0);
    const workers = Array.from({ length: WORKERS }, (_, i) =>
      new Worker(QUEUES[i % QUEUES.length], async ({ data }) => { runs[data]++; }, options));
    let completed = 0;
    const allDone = new Promise((resolve, reject) => {
      for (const worker of workers) {
        worker.on('completed', () => ++completed === JOBS && resolve());
        worker.on('failed', (_, error) => reject(error));
        worker.on('error', reject);
      }
    });
    const [queues, added] = await Promise.all([
      Promise.all(Array.from({ length: PRODUCERS }, (_, i) => produce(i))),
      Promise.all(Array.from({ length: LOCKERS }, () => countUnderLock(() => completed >= JOBS))),
      allDone]);
    const client = new Redis(options.connection);
    assert.equal(Number(await client.get('count')), added.reduce((sum, each) => sum + each));
    assert.doesNotMatch(await client.info('stats'), /cobnut_(un)?proven_script_calls:0/); // other servers lack both
    await Promise.all(workers.map((worker) => worker.close()));
    assert.equal(runs.findIndex((count) => count !== 1), -1);
    let kept = 0;
    for (const queue of queues.slice(0, QUEUES.length)) {
      const { completed: done, ...others } =
        await queue.getJobCounts('completed', 'failed', 'wait', 'prioritized', 'active');
      assert.deepEqual(others, { failed: 0, wait: 0, prioritized: 0, active: 0 });
      kept += done;
    }
    assert.equal(kept, JOBS);
  },
};

await run(tests);
