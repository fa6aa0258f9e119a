// LangChain.js's RedisVectorStore, driven by ../../langchain_js.py. Each line of the standard input
// is `STEP PORT COUNT`, and gets one line as its answer: `done`, or what went wrong.
import assert from "node:assert/strict";
import { createInterface } from "node:readline";
import { Embeddings } from "@langchain/core/embeddings";
import { RedisVectorStore } from "@langchain/redis";
import { createClient } from "redis-4"; // the major version that the library takes

const DIMENSIONS = 16;
const WORDS_PER_TEXT = 150;
const VOCABULARY = 20_011;
const BATCH = 500;
const STEP_MS_MAX = 300_000;

// Texts are near if they share words.
class CountedWords extends Embeddings {
  async embedQuery(text) {
    const vector = new Array(DIMENSIONS).fill(0);
    for (const word of text.split(" ")) {
      const hash = [...word].reduce((sum, letter) => (sum * 31 + letter.charCodeAt(0)) % 65_521, 0);
      vector[hash % DIMENSIONS]++;
    }
    return vector;
  }

  embedDocuments(texts) {
    return Promise.all(texts.map((text) => this.embedQuery(text)));
  }
}

const added = [];

function nextDocument() {
  const number = added.length;
  const words = Array.from({ length: WORDS_PER_TEXT }, (_, at) => `w${((number + 1) * (at + 7)) % VOCABULARY}`);
  added.push(`text${number} ${words.join(" ")}`);
  return { pageContent: added[number], metadata: { number } };
}

const steps = {
  // The library names the new keys itself. Afterwards each text that was ever added must be stored.
  async add(client, store, count) {
    for (let left = count; left > 0; left -= BATCH) {
      await store.addDocuments(Array.from({ length: Math.min(left, BATCH) }, nextDocument));
    }
    const keys = await client.keys(`${store.keyPrefix}*`);
    const stored = new Set(await Promise.all(keys.map((key) => client.hGet(key, store.contentKey))));
    const lost = added.filter((text) => !stored.has(text)).length;
    assert.ok(lost === 0, `${lost} of ${added.length} documents are lost`);
  },

  async search(client, store, count) {
    const found = await store.similaritySearch(added.at(-1), count);
    assert.equal(found.length, count);
    assert.equal(Number((await client.ft.info(store.indexName)).numDocs), added.length);
  },
};

console.log("done");
for await (const line of createInterface({ input: process.stdin })) {
  const [step, port, count] = line.split(" ");
  const watchdog = setTimeout(() => process.exit(1), STEP_MS_MAX);
  const client = createClient({ socket: { host: "127.0.0.1", port: Number(port), reconnectStrategy: false } });
  client.on("error", (error) => console.error(String(error)));
  let answer = "done";
  try {
    await client.connect();
    const store = new RedisVectorStore(new CountedWords({}), { redisClient: client, indexName: "texts" });
    await steps[step](client, store, Number(count));
  } catch (error) {
    answer = String(error.message).replaceAll("\n", " ");
  }
  if (client.isOpen) await client.disconnect();
  clearTimeout(watchdog);
  console.log(answer);
}
