// BullMQ: `bullmq_jobs.mjs produce` adds jobs, and `bullmq_jobs.mjs work` runs them.
import { appendFile } from "node:fs/promises";
import { Queue, Worker } from "bullmq";
import { addresses, keepWriting, key, logError, name, password } from "./environment.mjs";

const connection = name ? { sentinels: addresses, name, password } : { ...addresses[0], password };
if (process.argv[2] === "produce") {
  const queue = new Queue(key, { connection }).on("error", logError);
  await keepWriting((number) => queue.add("report", { number }));
} else {
  const report = (job) => appendFile(process.env.DONE_FILE, `${job.data.number}\n`);
  new Worker(key, report, { connection }).on("error", logError);
}
