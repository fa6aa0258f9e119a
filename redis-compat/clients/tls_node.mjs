// npm's redis@5 or ioredis@5 over TLS: node tls_node.mjs PORT FOLDER_OF_CERTIFICATES redis|ioredis
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import Redis from 'ioredis';
import { createClient } from 'redis';
import { port, run } from './testing.mjs';

const [folder, library] = process.argv.slice(3);
const host = '127.0.0.1';
const [ca, cert, key] = ['ca.crt', 'client.crt', 'client.key'].map((name) => readFileSync(`${folder}/${name}`));

async function connect(tls) {
  const client = library === 'ioredis'
    ? new Redis({ port, host, tls, lazyConnect: true, retryStrategy: () => null })
    : createClient({ socket: { port, host, tls: true, ...tls, reconnectStrategy: false } });
  // redis@5 may tell of a refused certificate by this event alone.
  const failure = new Promise((_, reject) => client.on('error', reject));
  await Promise.race([client.connect(), failure]);
  return client;
}

const client = await connect({ ca, cert, key });

await run({
  async large_value() {
    const value = '0123456789'.repeat(100_000);
    await client.set('large', value);
    assert.ok((await client.get('large')) === value, 'another value came back');
  },
  async pipeline() {
    const counts = Array.from({ length: 1000 }, (_, i) => i + 1);
    assert.deepEqual(await Promise.all(counts.map(() => client.incr('n'))), counts);
  },
  async refused_without_certificate() {
    await assert.rejects(async () => (await connect({ ca })).ping());
  },
});
