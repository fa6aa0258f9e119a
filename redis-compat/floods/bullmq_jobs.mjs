// BullMQ: `bullmq_jobs.mjs URL flood SECONDS` adds jobs, and `bullmq_jobs.mjs URL drain JOBS` runs so many.
// With `keep` after these, completed jobs stay in the server, as they do by default.
import { Queue, Worker } from "bullmq";

const [url, action, amount, keep] = process.argv.slice(2);
const connection = { url };
if (action === "flood") {
  const queue = new Queue("mail", { connection, defaultJobOptions: { removeOnComplete: !keep } });
  const counts = { added: 0, refused: 0 };
  const end = Date.now() + 1000 * amount;
  while (Date.now() < end || (!counts.refused && counts.added < 20000)) {
    try {
      await queue.add("send", { text: "x".repeat(1000) });
      counts.added++;
    } catch (error) {
      if (!error.message.includes("OOM")) throw error;
      counts.refused++;
    }
  }
  console.log(JSON.stringify(counts));
  await queue.close();
} else {
  let left = Number(amount);
  const worker = new Worker("mail", async () => {}, { connection, concurrency: 50 });
  worker.on("error", (error) => console.error(error.message));
  worker.on("completed", () => --left || worker.close());
}
