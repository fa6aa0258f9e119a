// What the environment tells a program in JavaScript, and its loop. ../README.md describes both.
import { setTimeout } from "node:timers/promises";

export const { KEY: key, MASTER_NAME: name, PASSWORD: password } = process.env;
export const addresses = process.env.ADDRESSES.split(",").map((address) => {
  const [host, port] = address.split(":");
  return { host, port: Number(port) };
});

export async function keepWriting(write) {
  for (let number = 0; ; number++) {
    try {
      await write(number);
      console.log(`ok ${number}`);
    } catch (error) {
      console.log(`failed ${number} ${error}`);
    }
    await setTimeout(Number(process.env.PAUSE_MS));
  }
}

export function logError(error) {
  console.error(new Date().toISOString(), String(error));
}
