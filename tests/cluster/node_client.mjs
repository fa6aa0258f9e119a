// `node node_client.mjs ioredis|redis PORT ...`: sends each line of stdin, a command in JSON, through
// that package's cluster client, and prints the reply or the error.
import { createInterface } from 'node:readline';

const [name, ...ports] = process.argv.slice(2);
const nodes = ports.map((port) => ({ host: '127.0.0.1', port: Number(port) }));
const ignore = () => {}; // the commands that a broken link concerns fail themselves

// Each returns a function that sends one command.
const senders = {
  async ioredis() {
    const { Cluster } = await import('ioredis');
    const cluster = new Cluster(nodes).on('error', ignore);
    return (command, words) => cluster[command](...words);
  },

  // node-redis 5 asks for the slots only after a redirect, so it waits for a dead master for ever, also
  // in a cluster of Redis. Here it fails instead, and a new client takes its place.
  async redis() {
    const { createCluster } = await import('redis');
    const options = {
      rootNodes: nodes.map((socket) => ({ socket })),
      defaults: { socket: { reconnectStrategy: false } },
      minimizeConnections: true,
    };
    let cluster;
    return async (command, words) => {
      try {
        cluster ??= await createCluster(options).on('error', ignore).connect();
        return await cluster[command](...words);
      } catch (error) {
        cluster?.close().catch(ignore);
        cluster = undefined;
        throw error;
      }
    };
  },
};

const send = await senders[name]();
for await (const line of createInterface({ input: process.stdin })) {
  const [command, ...words] = JSON.parse(line);
  try {
    console.log(JSON.stringify({ reply: await send(command.toLowerCase(), words) }));
  } catch (error) {
    console.log(JSON.stringify({ error: String(error) }));
  }
}
process.exit(0);
