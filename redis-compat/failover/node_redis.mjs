// Appends numbers to a list with node-redis.
import { createClient, createSentinel } from "redis";
import { addresses, keepWriting, key, logError, name, password } from "./environment.mjs";

const client = name
  ? createSentinel({ name, sentinelRootNodes: addresses, nodeClientOptions: { password } })
  : createClient({ socket: addresses[0], password });
await client.on("error", logError).connect();
await keepWriting((number) => client.rPush(key, String(number)));
