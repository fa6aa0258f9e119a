// Appends numbers to a list with ioredis.
import { Redis } from "ioredis";
import { addresses, keepWriting, key, logError, name, password } from "./environment.mjs";

const client = new Redis(name ? { sentinels: addresses, name, password } : { ...addresses[0], password });
client.on("error", logError);
await keepWriting((number) => client.rpush(key, number));
